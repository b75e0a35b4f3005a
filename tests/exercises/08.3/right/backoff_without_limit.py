"""Doubles its pause after each error without a limit, which the statement allows."""

import time

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    pause_s = 0.05
    while True:
        try:
            found = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
            return found.applied or found.person == person
        except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
            time.sleep(pause_s)
            pause_s *= 2
