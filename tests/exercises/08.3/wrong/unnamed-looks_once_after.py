"""After a missing answer it looks into the table, and says False when the row is not there. Breaks "who knows it": the
insert can appear later than the look, and then the seat belongs to somebody who was told False."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    try:
        row = session.execute("INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)).one()
        return row.applied or row.person == person
    except (OperationTimedOut, WriteTimeout, ReadTimeout, NoHostAvailable):
        pass
    while True:
        try:
            row = session.execute("SELECT person FROM seats WHERE seat = %s", (seat,)).one()
            return row is not None and row.person == person
        except (OperationTimedOut, ReadTimeout, NoHostAvailable):
            continue
