"""Thinks that a write cannot raise ReadTimeout: book raises, and the owner never learns of the seat."""

from cassandra import OperationTimedOut, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"


def book(session, seat, person):
    while True:
        try:
            row = session.execute(BOOK, (seat, person)).one()
            return row.applied or row.person == person
        except NO_ANSWER:
            continue
