"""A scheduler that ZooKeeper elects from several candidates. The leader records a tick every second.

    python leader_scheduler.py ann
    python leader_scheduler.py bob

LAB_ZOOKEEPER_URL holds the servers' addresses, separated by commas. Run the candidates in one folder: the file
schedule.sqlite stands for their shared database, and it rejects writes that carry an outdated fencing token.

Limits: there are no ticks during a failover, which takes a session timeout after a crash. Tokens go backward if
ZooKeeper is restored from a backup or loses its data, as it does between two runs of `labsupport up`. Then stop all
candidates, and move schedule.sqlite aside.
"""

import argparse
import contextlib
import os
import re
import signal
import sqlite3
import sys
import threading
import time

from kazoo import exceptions
from kazoo.client import KazooClient, KazooState
from kazoo.handlers.threading import KazooTimeoutError

# A partitioned server keeps answering for syncLimit * tickTime, which is 10 s in ZooKeeper's sample configuration.
# The session must last well beyond that. A server grants at most 20 ticks, which is 10 s on the course's servers.
SESSION_TIMEOUT_S = 30
CONNECT_TIMEOUT_S = 4
TICK_INTERVAL_S = 1
DATABASE_OUTAGE = re.compile("locked|is full|unable to open|disk I/O")  # Other errors of SQLite are permanent.
PERMANENT_ERRORS = (
    exceptions.AuthFailedError,
    exceptions.BadArgumentsError,
    exceptions.NoAuthError,
    exceptions.NoChildrenForEphemeralsError,
    exceptions.SessionClosedRequireSaslError,
    ValueError,
)


def record_tick(name: str, token: int) -> bool:
    """Record a tick unless the database has seen a higher token. Return whether it was recorded."""
    with contextlib.closing(sqlite3.connect("schedule.sqlite")) as database, database:
        database.execute("PRAGMA synchronous = EXTRA")  # The highest token must survive a power failure.
        database.execute("CREATE TABLE IF NOT EXISTS ticks (leader TEXT, token INTEGER)")
        database.execute("CREATE INDEX IF NOT EXISTS by_token ON ticks (token)")
        # The check and the write are one statement, so a new leader cannot come between them.
        statement = "INSERT INTO ticks SELECT :name, :token WHERE NOT EXISTS (SELECT 1 FROM ticks WHERE token > :token)"
        return database.execute(statement, {"name": name, "token": token}).rowcount == 1


def campaign(client: KazooClient, name: str, stopping: threading.Event) -> None:
    """Wait to be elected, and then lead. Return as soon as the session is in doubt."""
    step_down = threading.Event()
    elected = threading.Event()
    errors: list[Exception] = []
    token = 0
    lock = client.Lock("/scheduler", name)

    def on_state(state: str) -> None:
        # kazoo's Lock and Election recipes do not report a lost session, so this listener is essential.
        if state != KazooState.CONNECTED:
            step_down.set()

    def acquire() -> None:
        nonlocal token
        try:
            if lock.acquire() and (znode := client.exists(f"{lock.path}/{lock.node}")):
                token = znode.czxid  # Unlike the sequence number, it keeps rising if /scheduler is recreated.
                elected.set()
                return
        except Exception as error:  # The main thread raises it again, and decides whether to retry.
            errors.append(error)
        step_down.set()

    client.add_listener(on_state)
    client.start(timeout=CONNECT_TIMEOUT_S)
    print("standing by", flush=True)
    # The call blocks while ZooKeeper is unreachable, and this thread must still be able to stop.
    threading.Thread(target=acquire, daemon=True).start()

    while not stopping.is_set() and not step_down.is_set():
        if elected.wait(timeout=0.2):
            if not record_tick(name, token):
                print(f"schedule.sqlite has seen a higher token than {token}", flush=True)
                break
            print(f"tick with token {token}", flush=True)
            step_down.wait(timeout=TICK_INTERVAL_S)
    if elected.is_set():
        print("stepping down", flush=True)
    if errors:
        raise errors[0]


def end_session(client: KazooClient, stopping: threading.Event) -> None:
    """End the session, which deletes the znode, so that the next candidate takes over at once."""
    # Only a connected client can end its session. Otherwise, the successor must wait until it expires.
    deadline = time.monotonic() + SESSION_TIMEOUT_S
    while client.state == KazooState.SUSPENDED and not stopping.is_set() and time.monotonic() < deadline:
        time.sleep(0.2)
    client.stop()
    client.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name")
    args = parser.parse_args()
    hosts = os.environ.get("LAB_ZOOKEEPER_URL", "").replace("zookeeper://", "")
    if not hosts:
        parser.error("LAB_ZOOKEEPER_URL is not set. Run `labsupport up zookeeper`, and copy the line that it prints.")
    if "://" in hosts:
        parser.error("LAB_ZOOKEEPER_URL is malformed: an address has the form zookeeper://host:port")

    stopping = threading.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: stopping.set())
    while not stopping.is_set():
        try:
            client = KazooClient(hosts, timeout=SESSION_TIMEOUT_S)
        except ValueError as error:
            parser.error(f"LAB_ZOOKEEPER_URL is malformed: {error}")
        try:
            campaign(client, args.name, stopping)
        except PERMANENT_ERRORS as error:
            sys.exit(f"Cannot join the election at the znode /scheduler: {error!r}")
        except (exceptions.KazooException, KazooTimeoutError, sqlite3.Error) as error:
            if isinstance(error, sqlite3.Error) and not DATABASE_OUTAGE.search(str(error)):
                sys.exit(f"Cannot use schedule.sqlite: {error}")
            print(f"retrying after {error!r}", flush=True)
        finally:
            end_session(client, stopping)
        time.sleep(0.5)


if __name__ == "__main__":
    main()
