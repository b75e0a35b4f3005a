"""Looks at the row only after a lost answer in this call: an owner who books again is told False."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"


def book(session, seat, person):
    lost = False
    while True:
        try:
            row = session.execute(BOOK, (seat, person)).one()
            return row.applied or (lost and row.person == person)
        except NO_ANSWER:
            lost = True
