"""Takes not applied for somebody else's: whose first answer was lost owns the seat and does not know."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"


def book(session, seat, person):
    while True:
        try:
            row = session.execute(BOOK, (seat, person)).one()
            return row.applied
        except NO_ANSWER:
            continue
