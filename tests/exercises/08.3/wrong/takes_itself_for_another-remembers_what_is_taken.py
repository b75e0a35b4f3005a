"""Remembers which seats are taken, and not by whom: an owner who asks again is told no."""

import time

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

taken = set()


def book(session, seat, person):
    while seat not in taken:
        try:
            row = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
            taken.add(seat)
            return row.applied or row.person == person
        except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
            time.sleep(0.1)
    return False
