"""Believes that it is the owner in the row only if an answer was lost in this very call."""

import time

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    unsure = False
    while True:
        try:
            row = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
        except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
            unsure = True
            time.sleep(0.1)
            continue
        return row.applied or (unsure and row.person == person)
