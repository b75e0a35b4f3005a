"""A prepared statement, a helper that repeats whatever got no answer with growing pauses, and the driver's
was_applied."""

import time

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable


def surely(ask):
    """Calls until there is an answer; only for what may be done twice."""
    pause_s = 0.05
    while True:
        try:
            return ask()
        except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
            time.sleep(pause_s)
            pause_s = min(pause_s * 2, 1)


def book(session, seat, person):
    statement = surely(lambda: session.prepare("INSERT INTO seats (seat, person) VALUES (?, ?) IF NOT EXISTS"))
    result = surely(lambda: session.execute(statement, [seat, person]))
    if result.was_applied:
        return True
    return result.one().person == person
