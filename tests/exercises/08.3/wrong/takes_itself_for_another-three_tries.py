"""Gives up with False after three lost answers: the seat may be the person's all the same."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"


def book(session, seat, person):
    for _ in range(3):
        try:
            row = session.execute(BOOK, (seat, person)).one()
            return row.applied or row.person == person
        except NO_ANSWER:
            continue
    return False
