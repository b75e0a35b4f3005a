"""The first try has the condition, and after a lost answer the write is repeated without it, because 'it was
ours'. Breaks 'nobody else believes to have it': the first try may have lost against somebody, who is
overwritten."""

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
    try:
        result = session.execute(statement, [seat, person])
        return result.was_applied or result.one().person == person
    except (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable):
        surely(lambda: session.execute("INSERT INTO seats (seat, person) VALUES (%s, %s)", [seat, person]))
        return True
