"""Books by UPDATE ... IF person = null, with named parameters, and calls itself when no answer comes."""

import time

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
TAKE = "UPDATE seats SET person = %(person)s WHERE seat = %(seat)s IF person = null"


def book(session, seat, person):
    try:
        row = session.execute(TAKE, {"seat": seat, "person": person}).one()
    except NO_ANSWER:
        time.sleep(0.1)
        return book(session, seat, person)
    return True if row.applied else row.person == person
