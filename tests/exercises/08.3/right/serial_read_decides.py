"""The answer to the INSERT does not interest it: a read with the consistency SERIAL, which finishes whatever is under
way, says whose the seat is; an empty one means to insert again."""

import time

from cassandra import ConsistencyLevel, OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable
from cassandra.query import SimpleStatement

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
OWNER = SimpleStatement("SELECT person FROM seats WHERE seat = %s", consistency_level=ConsistencyLevel.SERIAL)


def book(session, seat, person):
    owner = None
    while owner is None:
        try:
            session.execute("INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS", (seat, person))
            owner = session.execute(OWNER, (seat,)).one()
        except NO_ANSWER:
            time.sleep(0.05)
    return owner.person == person
