"""The example scheduler with real work: its leader numbers invoices in SQLite, and counts them in ZooKeeper.

A test steers the leader with files in the current folder: `hold` stops it between its read and its write, and `fail`
makes its work raise an exception there.
"""

import contextlib
import json
import os
import sqlite3
import time
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError

TIMEOUT_S = 5
EMPTY_COUNTER = json.dumps({"count": 0, "requests": []}).encode()


def count_once(client, request_id):
    """Increment the znode /counter, unless it already holds `request_id`."""
    while True:
        data, stat = client.get_async("/counter").get(timeout=TIMEOUT_S)
        counter = json.loads(data)
        if request_id in counter["requests"]:
            return
        counter["count"] += 1
        counter["requests"].append(request_id)
        with contextlib.suppress(BadVersionError):
            client.set_async("/counter", json.dumps(counter).encode(), stat.version).get(timeout=TIMEOUT_S)
            return


def execute_fenced(token, statement, *parameters):
    """Record the token and return the statement's rows, or return None if the token is outdated."""
    with contextlib.closing(sqlite3.connect("invoices.sqlite", timeout=TIMEOUT_S)) as database, database:
        database.execute("PRAGMA synchronous = EXTRA")
        if database.execute("UPDATE fence SET token = ?1 WHERE token <= ?1", (token,)).rowcount == 0:
            return None
        return database.execute(statement, parameters).fetchall()


def send_invoice(client, name, token):
    """Issue the next invoice, and return whether the database accepted the token."""
    rows = execute_fenced(token, "SELECT count(*) + 1 FROM invoices")
    if rows is None:
        return False
    number = rows[0][0]
    count_once(client, f"invoice-{number}")
    if Path("hold").exists():
        Path(f"{name}-holds").touch()
    while Path("hold").exists():
        time.sleep(0.05)
    if Path("fail").exists():
        Path("fail").unlink()
        raise RuntimeError("the work failed")
    return execute_fenced(token, "INSERT INTO invoices VALUES (?, ?)", number, name) is not None


def main():
    import leader_scheduler

    retry = {"max_tries": -1, "max_delay": 1}
    client = KazooClient(os.environ["ALL_SERVERS"], timeout=leader_scheduler.SESSION_TIMEOUT_S, connection_retry=retry)
    client.start_async()
    leader_scheduler.record_tick = lambda name, token: send_invoice(client, name, token)
    try:
        leader_scheduler.main()
    finally:
        client.stop()


if __name__ == "__main__":
    main()
