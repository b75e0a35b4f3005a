"""Its condition holds only for the person's own seat, so it never books a free one."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    while True:
        try:
            found = session.execute(
                "UPDATE seats SET person = %s WHERE seat = %s IF person = %s", (person, seat, person)
            ).one()
            return found.applied
        except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
            pass  # it may have happened: ask again
