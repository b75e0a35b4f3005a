import time

from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout
from cassandra.cluster import NoHostAvailable

# After any of these errors, the statement may or may not have been applied.
# Several nodes can raise two more, which the note below the check lists.
RETRYABLE_ERRORS = (OperationTimedOut, ReadTimeout, WriteTimeout, NoHostAvailable)

def book(session, seat, person):
    """Book `seat` for `person` if it is free, and return whether `person` owns it."""
    statement = "INSERT INTO seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"
    row = session.execute(statement, (seat, person)).one()
    return row.applied or row.person == person
