"""Repeats the conditional insert until it is answered; if not applied, looks who is in the row."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"


def book(session, seat, person):
    while True:
        try:
            row = session.execute(BOOK, (seat, person)).one()
            return row.applied or row.person == person
        except NO_ANSWER:
            continue
