"""After a lost answer writes without the condition, to be sure: it takes the seat from its owner."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"
FORCE = "INSERT INTO seats (seat, person) VALUES (%s, %s)"


def book(session, seat, person):
    try:
        row = session.execute(BOOK, (seat, person)).one()
        return row.applied or row.person == person
    except NO_ANSWER:
        pass
    while True:
        try:
            session.execute(FORCE, (seat, person))
            return True
        except NO_ANSWER:
            continue
