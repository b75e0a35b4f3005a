"""Takes a timeout of the client for a write that was done and only not confirmed. Breaks 'nobody else believes
to have it' when the seat was somebody else's already."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    while True:
        try:
            row = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
            return row.applied or row.person == person
        except (OperationTimedOut, WriteTimeout):
            return True  # it has arrived, only the answer is late
        except (ReadTimeout, NoHostAvailable):
            pass
