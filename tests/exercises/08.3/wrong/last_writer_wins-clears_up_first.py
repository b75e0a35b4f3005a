"""Deletes the row after a lost answer, to begin anew, though it may be somebody else's."""

import time

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    unsure = False
    while True:
        try:
            if unsure:
                session.execute("DELETE FROM seats WHERE seat = %s IF EXISTS", (seat,))
                unsure = False
            row = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
            return row.applied or row.person == person
        except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
            unsure = True
            time.sleep(0.1)
