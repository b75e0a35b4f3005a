"""Breaks "nobody else believes to have it": finds no row after a silence, concludes that its own booking is still on
its way, and says True; somebody else may come first."""

import time

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    insert = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"
    while True:
        try:
            row = session.execute(insert, (seat, person)).one()
            return row.applied or row.person == person
        except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
            try:
                row = session.execute("SELECT person FROM seats WHERE seat = %s", (seat,)).one()
                return row is None or row.person == person
            except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
                time.sleep(0.1)
