"""A prepared statement, repeated with growing, jittered pauses; was_applied or the row decides."""

import random
import time

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (?, ?) IF NOT EXISTS"


def book(session, seat, person):
    statement, pause = None, 0.02
    while True:
        try:
            if statement is None:
                statement = session.prepare(BOOK)
            result = session.execute(statement, (seat, person))
        except NO_ANSWER:
            time.sleep(random.uniform(0, pause))
            pause = min(2 * pause, 0.5)
        else:
            return result.was_applied or result.one().person == person
