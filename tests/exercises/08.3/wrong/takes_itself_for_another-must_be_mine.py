"""After a lost answer takes not applied for its own first try: believes in a seat that is another's."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"


def book(session, seat, person):
    lost = False
    while True:
        try:
            row = session.execute(BOOK, (seat, person)).one()
            return row.applied or lost
        except NO_ANSWER:
            lost = True
