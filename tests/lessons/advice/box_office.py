"""A box office that follows all of the course's advice on Cassandra at once."""

import random
import time

from cassandra import ConsistencyLevel, OperationTimedOut, RequestExecutionException
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile, NoHostAvailable
from cassandra.connection import ConnectionException
from cassandra.policies import FallthroughRetryPolicy, RoundRobinPolicy
from cassandra.protocol import ErrorMessage
from cassandra.query import SimpleStatement

from tests.support.waiting import LIMIT_S

# `RequestExecutionException` covers `Unavailable` and the coordinator's timeouts.
TEMPORARY_ERRORS = (RequestExecutionException, OperationTimedOut, NoHostAvailable, ConnectionException)
CAS_WRITE_UNKNOWN = 0x1700  # The driver has no class for this error of protocol version 5.
TABLES = (
    "seats (seat text PRIMARY KEY, booking text)",
    "prices (seat text PRIMARY KEY, price int)",
    "visits (page text PRIMARY KEY, total counter)",
)


def is_temporary(error):
    return isinstance(error, TEMPORARY_ERRORS) or (isinstance(error, ErrorMessage) and error.code == CAS_WRITE_UNKNOWN)


class ContactPointFirst(RoundRobinPolicy):
    """Try the node on a given port first, so that a test knows which node coordinates a request."""

    def __init__(self, port):
        super().__init__()
        self.port = port

    def make_query_plan(self, working_keyspace=None, query=None):
        hosts = super().make_query_plan(working_keyspace, query)
        return sorted(hosts, key=lambda host: host.endpoint.port != self.port)


def connect(port, **profile):
    """Return a session that uses all nodes at LOCAL_QUORUM, with the driver's default retry policy."""
    default = ExecutionProfile(ContactPointFirst(port), consistency_level=ConsistencyLevel.LOCAL_QUORUM, **profile)
    cluster = Cluster(
        [("127.0.0.1", port)],
        execution_profiles={EXEC_PROFILE_DEFAULT: default},
        connect_timeout=LIMIT_S,
        control_connection_timeout=LIMIT_S,
    )
    return cluster.connect(wait_for_all_pools=True)


class BoxOffice:
    """Book seats with lightweight transactions, set prices with ordinary writes, and count visits."""

    def __init__(self, session):
        self.session = session
        self.errors = []

    def execute(self, statement, *parameters):
        """Return the first row of an idempotent statement. Retry with backoff, and raise the error at the deadline."""
        deadline = time.monotonic() + 3 * LIMIT_S
        backoff_s = 0.05
        while True:
            try:
                return self.session.execute(statement, parameters).one()
            except Exception as error:
                self.errors.append(error)
                if not is_temporary(error) or time.monotonic() > deadline:
                    raise
            time.sleep(random.uniform(0, backoff_s))
            backoff_s = min(2 * backoff_s, 1.0)

    def book(self, seat, booking):
        row = self.execute("INSERT INTO advice.seats (seat, booking) VALUES (%s, %s) IF NOT EXISTS", seat, booking)
        return row.applied or row.booking == booking

    def cancel(self, seat, booking):
        self.execute("DELETE FROM advice.seats WHERE seat = %s IF booking = %s", seat, booking)

    def booking_of(self, seat):
        query = "SELECT booking FROM advice.seats WHERE seat = %s"
        row = self.execute(SimpleStatement(query, consistency_level=ConsistencyLevel.SERIAL), seat)
        return row and row.booking

    def set_price(self, seat, price):
        self.execute("UPDATE advice.prices SET price = %s WHERE seat = %s", price, seat)

    def delete_price(self, seat):
        self.execute("DELETE FROM advice.prices WHERE seat = %s", seat)

    def price_of(self, seat):
        row = self.execute("SELECT price FROM advice.prices WHERE seat = %s", seat)
        return row and row.price

    def count_visit(self, page):
        """Send the increment once. Return False if its outcome is unknown."""
        query = "UPDATE advice.visits SET total = total + 1 WHERE page = %s"
        try:
            self.session.execute(SimpleStatement(query, retry_policy=FallthroughRetryPolicy()), [page])
        except TEMPORARY_ERRORS:
            return False
        return True

    def visits_of(self, page):
        row = self.execute("SELECT total FROM advice.visits WHERE page = %s", page)
        return row.total if row else 0
