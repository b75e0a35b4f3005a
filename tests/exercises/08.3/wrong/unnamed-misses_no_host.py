"""Does not catch NoHostAvailable: book raises, and the owner never learns of the seat."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"


def book(session, seat, person):
    while True:
        try:
            row = session.execute(BOOK, (seat, person)).one()
            return row.applied or row.person == person
        except NO_ANSWER:
            continue
