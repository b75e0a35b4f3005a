"""Asked again until there is an answer; a row that is there may be our own."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    while True:
        try:
            found = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
            return found.applied or found.person == person
        except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
            pass  # it may have happened: ask again
