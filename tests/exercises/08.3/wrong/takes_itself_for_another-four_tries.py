"""Gives up after four tries without an answer, each later than the one before, and returns False. Breaks 'each seat has
one owner, who knows it': one of the tries may have been done."""

import time

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def book(session, seat, person):
    for attempt in range(4):
        time.sleep(attempt / 2)
        try:
            row = session.execute(
                "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person)
            ).one()
        except (OperationTimedOut, WriteTimeout, ReadTimeout, NoHostAvailable):
            continue
        return row.applied or row.person == person
    return False
