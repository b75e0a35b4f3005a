"""Takes "not applied" after a missing answer for its own first try. Breaks "nobody else believes to have it": the seat
may have been taken by somebody else before both tries."""

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    asked_before = False
    while True:
        try:
            row = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
            return row.applied or asked_before
        except (OperationTimedOut, WriteTimeout, ReadTimeout, NoHostAvailable):
            asked_before = True
