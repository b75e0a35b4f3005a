"""The read after a lost answer is not guarded: a second lost answer in a row makes book raise."""

from cassandra import ConsistencyLevel, OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable
from cassandra.query import SimpleStatement

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"
WHO = SimpleStatement("SELECT person FROM seats WHERE seat = %s", consistency_level=ConsistencyLevel.SERIAL)


def book(session, seat, person):
    while True:
        try:
            row = session.execute(BOOK, (seat, person)).one()
            return row.applied or row.person == person
        except NO_ANSWER:
            row = session.execute(WHO, (seat,)).one()
            if row is not None:
                return row.person == person
