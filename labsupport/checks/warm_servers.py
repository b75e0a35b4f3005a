"""Keep the servers of a notebook's last check running, so that the next check does not wait for them to start.

A learner repeats a check after every edit, and Kafka or Cassandra take longer to start than most cases take to run.
These servers belong to the checks alone. The lesson's own servers are never used, because checks restart their servers
and delete all data in them.

Memory use is bounded: only the servers of the last check are kept, only while they are small and the machine has
memory to spare, and only for `IDLE_TIMEOUT_S`. Like all services, they end with the Python process.
"""

from __future__ import annotations

import contextlib
import threading
import weakref
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

from labsupport.checks.lanes import has_spare_memory
from labsupport.checks.run import Decided, Lend
from labsupport.node.verdict import Outcome
from labsupport.observe.child.failures import ChildEnded, Gone, Interrupted, Stuck

if TYPE_CHECKING:
    from labsupport.services import Service

IDLE_TIMEOUT_S = 900.0
# A server is kept for reuse only if its memory and files total less than this. Cassandra, the largest, needs about half
# as much.
MAX_SIZE_MB = 1_000
RESET_TIMEOUT_S = 10.0  # If resetting a used server takes longer than this, it is faster to start a new one.

_kept_schemas: weakref.WeakKeyDictionary[Service, object] = weakref.WeakKeyDictionary()


class WarmServers(contextlib.AbstractContextManager["WarmServers"]):
    """A pool that keeps the last check's servers running for reuse. Leaving the pool's `with` block stops them."""

    def __init__(self) -> None:
        self._idle: list[Service] = []
        self._lock = threading.Lock()
        self._expiry: threading.Timer | None = None

    @contextlib.contextmanager
    def for_check(self, is_partial: bool = False) -> Iterator[Lend]:
        """Yield a function with which one check borrows servers from this pool.

        When the `with` block ends, the borrowed servers are kept for the next check. A server is not kept if the check
        ended with an error that the server may have caused.

        Args:
            is_partial: Whether the check runs only some cases, such as the production cases. The servers that it does
                not borrow are then kept too if they are of a kind that it does, because the whole check may need them.
        """
        available = self._replace([])
        returned: list[Service] = []
        is_over = False

        @contextlib.contextmanager
        def lend(kind: type[Service]) -> Iterator[Service]:
            with self._lock:
                server = next((server for server in available if type(server) is kind), None)
                if server is not None:
                    available.remove(server)
            if server is None or not _reset(server):
                server = _start(kind)
            is_suspect = False
            try:
                yield server
            except BaseException as error:
                is_suspect = _may_be_server_fault(error)
                raise
            finally:
                with self._lock:
                    # An interrupted check may return a server after `for_check` has exited, too late to keep it.
                    keep = not is_over and not is_suspect and _is_reusable(server)
                    if keep:
                        returned.append(server)
                if not keep:
                    server.stop()

        try:
            yield lend
        finally:
            with self._lock:
                is_over = True
                kinds = {type(server) for server in returned if is_partial}
                returned += [server for server in available if type(server) in kinds]
                unused = [server for server in available if type(server) not in kinds]
                available.clear()
            for server in (*unused, *self._replace(returned)):
                server.stop()

    def clear(self) -> None:
        """Stop all idle servers."""
        for server in self._replace([]):
            server.stop()

    def __exit__(self, *_: object) -> None:
        self.clear()

    def _replace(self, servers: list[Service]) -> list[Service]:
        """Make `servers` the pool's idle servers, and restart the idle timeout. Return the replaced servers."""
        with self._lock:
            previous = self._idle
            self._idle = servers
            if self._expiry is not None:
                self._expiry.cancel()
            if servers:
                self._expiry = threading.Timer(IDLE_TIMEOUT_S, self.clear)
                self._expiry.daemon = True
                self._expiry.start()
        return previous


def _start(kind: type[Service]) -> Service:
    server = kind()
    # Clear the ID of the notebook cell that created the server. Otherwise, rerunning that cell would stop the server.
    server._cell = ""
    return server.start(external=False)


def _may_be_server_fault(error: BaseException) -> bool:
    """Return whether a check ended for a reason other than the learner's code or an interruption.

    A server can pass its reset and still be broken. Keeping it would then spoil every later check.
    """
    if isinstance(error, Decided):
        return error.outcome is Outcome.UNKNOWN
    return not isinstance(error, ChildEnded | Gone | Interrupted | Stuck)


def _is_reusable(server: Service) -> bool:
    """Return whether a server can be reset for another check."""
    if type(server).__name__ not in _RESETS:
        return False
    return _is_running(server) and server.size_mb() < MAX_SIZE_MB and has_spare_memory()


def _is_running(server: Service) -> bool:
    from labsupport.services import running_services

    return server in running_services() and server.nodes[0].state == "running"


def _reset(server: Service) -> bool:
    """Remove what the previous check has left in a server. If that fails, stop the server and return False."""
    # Catch any exception, because each client library raises different ones. A server that cannot be reset is replaced.
    with contextlib.suppress(Exception):
        if _is_running(server):
            _RESETS[type(server).__name__](server)
            return True
    server.stop()
    return False


def keep_schema(server: Service, session: Any) -> None:
    """Let the next check find the present tables of a Cassandra server, but empty, unless the schema changes again.

    Dropping and creating a table takes longer than most cases, so the check can then create it with IF NOT EXISTS.
    """
    _kept_schemas[server] = _schema_version(session)


def _schema_version(session: Any) -> object:
    return session.execute("SELECT schema_version FROM system.local").one().schema_version


def _reset_cassandra(server: Any) -> None:
    from labsupport.services.cassandra import WITHOUT_METADATA, connect

    session = connect(server.url, RESET_TIMEOUT_S, **WITHOUT_METADATA)
    with session.cluster:
        if _kept_schemas.get(server) == _schema_version(session):
            for keyspace, table in session.execute("SELECT keyspace_name, table_name FROM system_schema.tables").all():
                if not keyspace.startswith("system"):
                    session.execute(f'TRUNCATE "{keyspace}"."{table}"')
            return
        for (keyspace,) in session.execute("SELECT keyspace_name FROM system_schema.keyspaces").all():
            if not keyspace.startswith("system"):
                session.execute(f'DROP KEYSPACE "{keyspace}"')


def _reset_dynamodb(server: Any) -> None:
    import boto3

    with contextlib.closing(boto3.client("dynamodb", **server.options)) as client:
        for table in client.list_tables()["TableNames"]:
            client.delete_table(TableName=table)


def _reset_kafka(server: Any) -> None:
    from labsupport.checks.kafka import delete_groups_and_topics

    delete_groups_and_topics(server, RESET_TIMEOUT_S)


def _reset_postgresql(server: Any) -> None:
    import psycopg
    from psycopg import sql

    options = f"-c statement_timeout={RESET_TIMEOUT_S:g}s"
    with psycopg.connect(server.url, autocommit=True, options=options) as connection:
        others = "FROM pg_stat_activity WHERE usename = current_user AND pid <> pg_backend_pid()"
        connection.execute(f"SELECT pg_terminate_backend(pid) {others}")
        # A prepared transaction keeps its locks, which would block the DROP.
        for (gid,) in connection.execute("SELECT gid FROM pg_prepared_xacts").fetchall():
            connection.execute(sql.SQL("ROLLBACK PREPARED {}").format(gid))
        connection.execute("DROP OWNED BY CURRENT_USER CASCADE")
        connection.execute("ALTER ROLE CURRENT_USER RESET ALL")
        database = sql.Identifier(connection.info.dbname)
        connection.execute(sql.SQL("ALTER DATABASE {} RESET ALL").format(database))


def _reset_rabbitmq(server: Any) -> None:
    """Verify that a RabbitMQ server still responds. It needs no cleanup, since each check deletes its virtual host."""
    server._probe(server.nodes[0], RESET_TIMEOUT_S)


def _reset_zookeeper(server: Any) -> None:
    from kazoo.client import KazooClient

    client = KazooClient(server.hosts)
    client.start(RESET_TIMEOUT_S)
    try:
        for name in client.get_children("/"):
            if name != "zookeeper":
                client.delete(f"/{name}", recursive=True)
    finally:
        client.stop()
        client.close()


# This maps a system's name to the function that deletes a used server's data before the next check. Other systems start
# in a fraction of a second, so their servers are not reused.
_RESETS: dict[str, Callable[[Any], None]] = {
    "Cassandra": _reset_cassandra,
    "DynamoDB": _reset_dynamodb,
    "Kafka": _reset_kafka,
    "PostgreSQL": _reset_postgresql,
    "RabbitMQ": _reset_rabbitmq,
    "ZooKeeper": _reset_zookeeper,
}
