"""Looks whether the seat is free, and then takes it."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    while True:
        try:
            row = session.execute("SELECT person FROM seats WHERE seat = %s", (seat,)).one()
            if row is None:
                session.execute("INSERT INTO seats (seat, person) VALUES (%s, %s)", (seat, person))
                return True
            return row.person == person
        except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
            pass
