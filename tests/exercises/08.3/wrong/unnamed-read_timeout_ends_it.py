"""Nobody catches ReadTimeout, with which a conditional write can end as well, because it reads first."""

from cassandra import OperationTimedOut, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    while True:
        try:
            statement = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"
            found = session.execute(statement, (seat, person)).one()
            return found.applied or found.person == person
        except (OperationTimedOut, WriteTimeout, NoHostAvailable):
            pass  # it may have happened: ask again
