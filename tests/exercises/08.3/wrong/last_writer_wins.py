"""A plain insert."""

from cassandra import OperationTimedOut, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    while True:
        try:
            session.execute("INSERT INTO seats (seat, person) VALUES (%s, %s)", (seat, person))
            return True
        except (OperationTimedOut, WriteTimeout, NoHostAvailable):
            pass  # it may have happened: ask again
