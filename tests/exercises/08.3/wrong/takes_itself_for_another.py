"""Not applied, so somebody else has it."""

from cassandra import OperationTimedOut, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    while True:
        try:
            found = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
            return found.applied
        except (OperationTimedOut, WriteTimeout, NoHostAvailable):
            pass  # it may have happened: ask again
