"""An audit log on NATS JetStream. Every subscriber stores each event once, in its own SQLite file.

    python pubsub_audit.py subscribe archive
    python pubsub_audit.py publish login-1 "Ann logged in"

LAB_NATS_URL holds the servers' addresses, separated by commas. Events with the same ID count as duplicates, so the ID
must name one event, and not its user or order.

Limits: the stream keeps its events for later subscribers, and refuses new ones when it is full. To make room, purge it
up to the lowest acknowledgement floor of its consumers. A power failure can lose acknowledged events unless the
replicas are in different zones or the servers set `sync_interval: always`. A redelivered event can arrive out of
order.
"""

import argparse
import asyncio
import contextlib
import functools
import os
import re
import signal
import sqlite3
import sys
from collections.abc import Awaitable, Callable

import nats
import nats.errors
from nats.aio.msg import Msg
from nats.js import api
from nats.js.errors import APIError, BadRequestError, NotFoundError, ServiceUnavailableError

SUBJECT = "audit.events"
TIMEOUT_S = 2
ACCOUNT_FULL = 10002
TOO_FEW_SERVERS = 10005
PULL_REQUEST = b'{"batch": 1, "expires": 1000000000}'  # The server waits up to a second for one event.
DATABASE_OUTAGE = re.compile("locked|is full|unable to open|disk I/O")  # Other errors of SQLite are permanent.
# nats-py raises its base class for most of these permanent errors, so only the text identifies them.
REFUSAL = re.compile(
    "violation|connect url|mixing of|not enabled|push based|MaxRequest|insufficient storage", re.IGNORECASE
)


def exit_if_permanent(error: Exception) -> None:
    if isinstance(error, sqlite3.Error):
        is_permanent = not DATABASE_OUTAGE.search(str(error))
    elif isinstance(error, BadRequestError):
        is_permanent = error.err_code not in (ACCOUNT_FULL, TOO_FEW_SERVERS)
    else:
        is_permanent = isinstance(error, ValueError) or bool(REFUSAL.search(str(error)))
    if is_permanent:
        sys.exit(f"Stopping after a permanent error: {error}")


async def back_off(error: Exception) -> None:
    exit_if_permanent(error)
    print(f"retrying after {str(error) or type(error).__name__}", flush=True)
    await asyncio.sleep(1)


async def publish(event_id: str, text: str, client: nats.NATS, stream: str) -> None:
    await client.jetstream().publish(SUBJECT, text.encode(), timeout=TIMEOUT_S, headers={"Nats-Msg-Id": event_id})
    print(f"published {event_id}")


def store(database: sqlite3.Connection, message: Msg) -> None:
    # A new stream reuses the sequence numbers, so an event without an ID also needs the server's timestamp.
    position = f"#{message.metadata.sequence.stream}@{message.metadata.timestamp.timestamp()}"
    event_id = (message.headers or {}).get("Nats-Msg-Id") or position
    with database:  # The primary key detects a duplicate.
        statement = "INSERT INTO events (id, body) VALUES (?, ?) ON CONFLICT (id) DO NOTHING"
        cursor = database.execute(statement, (event_id, message.data))
    if cursor.rowcount:
        print(f"stored {event_id}: {message.data.decode(errors='replace')}", flush=True)


async def subscribe(name: str, stopping: asyncio.Event, client: nats.NATS, stream: str) -> None:
    # This creates the consumer if it is missing. Its fetch() would mistake an event with a Status header for a status
    # message of the server, so the loop below sends the pull requests itself.
    await client.jetstream(timeout=TIMEOUT_S).pull_subscribe(SUBJECT, name, stream, api.ConsumerConfig(ack_wait=5))
    inbox = await client.subscribe(client.new_inbox())
    with contextlib.closing(sqlite3.connect(f"{name}.sqlite", timeout=1)) as database:
        database.execute("PRAGMA journal_mode = WAL")
        database.execute("CREATE TABLE IF NOT EXISTS events (id TEXT PRIMARY KEY, body BLOB)")
        database.executescript("BEGIN IMMEDIATE; COMMIT")  # Take no event while the database is locked.
        while not stopping.is_set():
            await client.publish(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{name}", PULL_REQUEST, reply=inbox.subject)
            message = await inbox.next_msg(timeout=1 + TIMEOUT_S)
            if not message.reply:  # Only an event has a subject for its acknowledgement.
                if message.headers["Status"] == api.StatusCode.REQUEST_TIMEOUT:
                    continue
                raise APIError.from_msg(message)
            while not stopping.is_set():
                try:
                    store(database, message)
                    await message.ack_sync(timeout=TIMEOUT_S)  # The commit comes before the acknowledgement.
                    break
                except sqlite3.Error as error:
                    await message.in_progress()  # A redelivery would count toward the consumer's max_deliver.
                    await back_off(error)


async def ensure_stream(client: nats.NATS, replicas: int) -> str:
    """Return the stream's name. Create it only if it is missing, because an operator may have changed its settings."""
    jetstream = client.jetstream(timeout=TIMEOUT_S)
    try:
        return await jetstream.find_stream_name_by_subject(SUBJECT)
    except ServiceUnavailableError as error:
        raise ConnectionError(error.description or "no response from JetStream. Is it enabled?") from error
    except NotFoundError:
        await jetstream.add_stream(
            name="AUDIT",
            subjects=[SUBJECT],
            num_replicas=replicas,
            max_bytes=20_000_000,
            discard=api.DiscardPolicy.NEW,  # The default would delete old events, whether or not they were stored.
        )
        return "AUDIT"


async def connect_and_run(urls: list[str], action: Callable[[nats.NATS, str], Awaitable[None]]) -> None:
    async def report(error: Exception) -> None:
        print(f"connection error: {error!r}", flush=True)

    client = nats.NATS()
    try:
        # The caller reconnects. The library would also try servers that it has discovered, without the URL's password.
        options = {"allow_reconnect": False, "max_reconnect_attempts": 1, "reconnect_time_wait": 0}
        await client.connect(urls, error_cb=report, connect_timeout=TIMEOUT_S, **options)
        await action(client, await ensure_stream(client, replicas=min(len(urls), 3)))
    except nats.errors.Error as error:
        exit_if_permanent(client.last_error or error)  # A call that the server refuses only times out.
        raise
    finally:
        with contextlib.suppress(Exception):  # Closing a broken connection can fail, which must not hide the cause.
            await client.close()


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("subscribe").add_argument("name")
    publisher = commands.add_parser("publish")
    publisher.add_argument("name", metavar="event_id")
    publisher.add_argument("text")
    args = parser.parse_args()
    if not re.fullmatch(r"[A-Za-z0-9_-]{1,100}", args.name):
        parser.error("a name or an ID consists of up to 100 letters, digits, hyphens and underscores")
    if not os.environ.get("LAB_NATS_URL"):
        parser.error("LAB_NATS_URL is not set. Run `labsupport up nats`, and copy the line that it prints.")
    urls = [url.strip() for url in os.environ["LAB_NATS_URL"].split(",")]
    if not all(re.fullmatch(r"(nats|tls|ws|wss)://.+|[^/]+/?", url) for url in urls):
        parser.error("LAB_NATS_URL is malformed: an address has the form nats://user:password@host:port")

    stopping = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stopping.set)
    if args.command == "publish":
        action = functools.partial(publish, args.name, args.text)
    else:
        action = functools.partial(subscribe, args.name, stopping)

    while not stopping.is_set():
        try:
            await connect_and_run(urls, action)
            return
        except nats.errors.MaxPayloadError:
            sys.exit("The event is larger than the server's max_payload. Publish a reference to the data instead.")
        except (nats.errors.Error, asyncio.TimeoutError, OSError, ValueError, sqlite3.Error) as error:
            await back_off(error)
    if args.command == "publish":
        sys.exit("The event may or may not have been published. It is safe to run the same command again.")


if __name__ == "__main__":
    asyncio.run(main())
