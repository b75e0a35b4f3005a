"""Breaks "False if it is somebody else's": asks whether there is an answer, not what it says; the row with
applied=False is true as well."""

import time

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    while True:
        try:
            row = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
            return bool(row)
        except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
            time.sleep(0.1)
