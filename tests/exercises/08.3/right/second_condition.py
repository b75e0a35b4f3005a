"""A helper repeats each statement until it is answered; a second conditional write asks whether the seat is the
person's."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"
MINE = "UPDATE seats SET person = %s WHERE seat = %s IF person = %s"


def applied(session, statement, *values):
    while True:
        try:
            return session.execute(statement, values).one().applied
        except NO_ANSWER:
            pass


def book(session, seat, person):
    return applied(session, BOOK, seat, person) or applied(session, MINE, person, seat, person)
