"""Returns False after a hundred errors in a row."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    for _ in range(100):
        try:
            found = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
            return found.applied or found.person == person
        except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
            pass  # it may have happened: ask again
    return False
