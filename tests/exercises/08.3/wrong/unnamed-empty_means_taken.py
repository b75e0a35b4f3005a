"""After a lost answer only reads, and says False to an empty row: the seat has no owner, or one who does not know."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"
WHO = "SELECT person FROM seats WHERE seat = %s"


def book(session, seat, person):
    try:
        row = session.execute(BOOK, (seat, person)).one()
        return row.applied or row.person == person
    except NO_ANSWER:
        pass
    while True:
        try:
            row = session.execute(WHO, (seat,)).one()
            return row is not None and row.person == person
        except NO_ANSWER:
            continue
