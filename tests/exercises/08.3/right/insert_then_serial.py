"""Inserts if free, whatever the answer, and lets a SERIAL read say whose the seat is."""

from cassandra import ConsistencyLevel, OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable
from cassandra.query import SimpleStatement

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"
WHO = SimpleStatement("SELECT person FROM seats WHERE seat = %s", consistency_level=ConsistencyLevel.SERIAL)


def book(session, seat, person):
    while True:
        try:
            session.execute(BOOK, (seat, person))
        except NO_ANSWER:
            pass
        try:
            row = session.execute(WHO, (seat,)).one()
        except NO_ANSWER:
            continue
        if row is not None:
            return row.person == person
