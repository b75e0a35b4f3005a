"""Looks whether the seat is free, inserts without a condition, and reads back who has won. Breaks "each seat has one
owner": one reads its own name before the other's write replaces it, and both hear True."""

from cassandra import ConsistencyLevel, OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable
from cassandra.query import SimpleStatement


def book(session, seat, person):
    read = SimpleStatement("SELECT person FROM seats WHERE seat = %s", consistency_level=ConsistencyLevel.QUORUM)
    write = SimpleStatement(
        "INSERT INTO seats (seat, person) VALUES (%s, %s)", consistency_level=ConsistencyLevel.QUORUM
    )
    while True:
        try:
            if session.execute(read, (seat,)).one() is None:
                session.execute(write, (seat, person))
            return session.execute(read, (seat,)).one().person == person
        except (OperationTimedOut, WriteTimeout, ReadTimeout, NoHostAvailable):
            continue
