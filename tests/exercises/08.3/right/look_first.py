"""Looks first with a SERIAL read, and tries the conditional insert only while the seat is free."""

import time

from cassandra import ConsistencyLevel, OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable
from cassandra.query import SimpleStatement

NO_ANSWER = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)
BOOK = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"
WHO = SimpleStatement("SELECT person FROM seats WHERE seat = %s", consistency_level=ConsistencyLevel.SERIAL)


def book(session, seat, person):
    while True:
        try:
            for row in session.execute(WHO, [seat]):
                return row.person == person
            if session.execute(BOOK, [seat, person]).was_applied:
                return True
        except NO_ANSWER:
            time.sleep(0.05)
