"""No answer, so it did not happen."""

from cassandra import OperationTimedOut, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    while True:
        try:
            found = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
            return found.applied or found.person == person
        except (OperationTimedOut, WriteTimeout, NoHostAvailable):
            return False
