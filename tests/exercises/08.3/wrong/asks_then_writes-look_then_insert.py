"""Reads, then inserts without a condition: two who book at once both get True."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s)"
WHO = "SELECT person FROM seats WHERE seat = %s"


def book(session, seat, person):
    while True:
        try:
            row = session.execute(WHO, (seat,)).one()
            if row:
                return row.person == person
            session.execute(BOOK, (seat, person))
            return True
        except NO_ANSWER:
            continue
