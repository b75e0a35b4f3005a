"""A task queue on RabbitMQ. Workers count the words of texts, and store the results in word_counts.sqlite.

    python queue_word_count.py work
    python queue_word_count.py submit job-1 "a rose is a rose"

LAB_RABBITMQ_URL holds the brokers' addresses, separated by commas. Start several workers in one folder to share the
jobs. Jobs with the same ID count as duplicates. A job that is malformed, or that keeps crashing workers, moves to the
queue texts.dead.

Limits: pika sends no heartbeats during a job, so a job of more than a few seconds belongs in another thread. pika is
not thread-safe, so that thread waits with time.sleep, and lets the consuming thread acknowledge or reject the job:

    channel.connection.add_callback_threadsafe(functools.partial(channel.basic_ack, delivery_tag))

Before the worker closes its connection, it must then call process_data_events until that callback has run.

The table of results grows forever. An existing queue keeps its settings, and drops bad jobs if it has no dead-letter
exchange. If texts.dead exists without x-delivery-limit, inspecting a job there 21 times deletes it. A policy prevents
that, and keeps the queue's messages:

    rabbitmqctl set_policy keep-dead-texts '^texts[.]dead$' '{"delivery-limit": 1000000000}' --apply-to queues
"""

import argparse
import contextlib
import itertools
import os
import re
import signal
import sqlite3
import sys
import threading
import time

import pika
from pika.adapters.blocking_connection import BlockingChannel
from pika.adapters.utils.connection_workflow import AMQPConnectorException

QUEUE = "texts"
DEAD_LETTER_QUEUE = "texts.dead"
QUEUE_ARGUMENTS = {
    "x-queue-type": "quorum",
    "x-max-length": 100_000,
    "x-overflow": "reject-publish",  # The default would drop the oldest jobs.
    "x-delivery-limit": 20,
    "x-dead-letter-exchange": "",
    "x-dead-letter-routing-key": DEAD_LETTER_QUEUE,
    "x-dead-letter-strategy": "at-least-once",
}
DEAD_LETTER_QUEUE_ARGUMENTS = {
    "x-queue-type": "quorum",
    # Each inspection counts as a delivery. RabbitMQ 4 takes -1 for no limit, but RabbitMQ 3 would treat it as 0.
    "x-delivery-limit": 1_000_000_000,
}
TIMEOUT_S = 5
DATABASE = "word_counts.sqlite"
DATABASE_OUTAGE = re.compile("locked|is full|unable to open|disk I/O")  # Other errors of SQLite are permanent.


def is_temporary(error: Exception) -> bool:
    # The broker's reply decides, because pika also raises ProbableAuthenticationError if a connection merely breaks.
    if re.search("ACCESS_REFUSED|NOT_ALLOWED|PRECONDITION_FAILED", repr(error)):
        return bool(re.search("timed out|connection limit", repr(error)))
    return not isinstance(error, (ValueError, pika.exceptions.AuthenticationError))


def parse_url(url: str) -> pika.URLParameters:
    if "://" not in url:  # pika would silently connect to localhost.
        raise ValueError("an address begins with amqp:// or amqps://")
    parameters = pika.URLParameters(url)
    if parameters.heartbeat is None:
        parameters.heartbeat = TIMEOUT_S  # Missing heartbeats reveal a connection that has gone silent.
    parameters.stack_timeout = TIMEOUT_S
    parameters.blocked_connection_timeout = TIMEOUT_S  # A broker that is low on memory or disk blocks publishers.
    return parameters


def ensure_queue(connection: pika.BlockingConnection, name: str, arguments: dict[str, object]) -> None:
    """Create a queue only if it is missing, because a declaration fails if an operator has chosen other arguments."""
    try:
        connection.channel().queue_declare(name, passive=True)
    except pika.exceptions.ChannelClosedByBroker:
        connection.channel().queue_declare(name, durable=True, arguments=arguments)


def submit(channel: BlockingChannel, job_id: str, text: str) -> None:
    channel.confirm_delivery()
    properties = pika.BasicProperties(message_id=job_id, delivery_mode=pika.DeliveryMode.Persistent)
    channel.basic_publish(exchange="", routing_key=QUEUE, body=text.encode(), properties=properties, mandatory=True)
    print(f"submitted {job_id}")


def count_words(job_id: str | None, body: bytes, dry_run: bool) -> str:
    """Store a job's result, unless it is stored already. Raise ValueError if the job is malformed."""
    if not job_id:
        raise ValueError("the job has no ID")
    words = len(body.decode().split())
    with contextlib.closing(sqlite3.connect(DATABASE, timeout=0.5)) as database:
        database.execute("PRAGMA synchronous = EXTRA")  # The commit must survive a power failure.
        database.execute("CREATE TABLE IF NOT EXISTS results (id TEXT PRIMARY KEY, words INTEGER)")
        database.execute("BEGIN EXCLUSIVE")
        statement = "INSERT INTO results (id, words) VALUES (?, ?) ON CONFLICT (id) DO NOTHING"
        cursor = database.execute(statement, (job_id, words))
        database.execute("ROLLBACK" if dry_run else "COMMIT")
    return f"{job_id} has {words} words" if cursor.rowcount else f"{job_id} is a duplicate"


def work(channel: BlockingChannel, stopping: threading.Event) -> None:
    def run_job(job_id: str | None, body: bytes, dry_run: bool = False) -> str:
        """Retry while the database is down. Requeueing the job would count toward its delivery limit."""
        while True:
            try:
                return count_words(job_id, body, dry_run)
            except sqlite3.Error as error:
                if not DATABASE_OUTAGE.search(str(error)):
                    sys.exit(f"Cannot use {DATABASE}: {error}")
                if stopping.is_set():
                    sys.exit(0)
                print(f"retrying after {error!r}", flush=True)
                channel.connection.sleep(1)  # Unlike time.sleep, this sends heartbeats.

    def cancel_if_stopping() -> None:
        """Cancel the consumer after a signal, which also ends the loop over the jobs."""
        if stopping.is_set():
            channel.cancel()

    # Each restart during an outage would also use up a delivery, so take no job until the database accepts writes.
    run_job("a dry run", b"", dry_run=True)
    print("waiting for jobs", flush=True)
    channel.basic_qos(prefetch_count=1)
    for method, properties, body in channel.consume(QUEUE, inactivity_timeout=0.2):
        if method is None:
            cancel_if_stopping()
            continue
        # Cancel before acknowledging or rejecting. Otherwise, the broker sends another job, and returning that one
        # counts toward its delivery limit.
        try:
            outcome = run_job(properties.message_id, body)
        except ValueError as error:
            print(f"rejected a job: {error}", flush=True)
            cancel_if_stopping()
            channel.basic_reject(method.delivery_tag, requeue=False)
        else:
            print(outcome, flush=True)
            cancel_if_stopping()
            channel.basic_ack(method.delivery_tag)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("work")
    producer = commands.add_parser("submit")
    producer.add_argument("job_id")
    producer.add_argument("text")
    args = parser.parse_args()
    if args.command == "submit" and not 0 < len(os.fsencode(args.job_id)) <= 255:
        parser.error("a job ID has 1 to 255 bytes")
    if not os.environ.get("LAB_RABBITMQ_URL"):
        parser.error("LAB_RABBITMQ_URL is not set. Run `labsupport up rabbitmq`, and copy the line that it prints.")
    urls = os.environ["LAB_RABBITMQ_URL"].strip(", ").split(",")
    try:
        brokers = itertools.cycle([parse_url(url.strip()) for url in urls])
    except (ValueError, TypeError, SyntaxError, OSError) as error:
        parser.error(f"LAB_RABBITMQ_URL is malformed: {error}")

    stopping = threading.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: stopping.set())
    while not stopping.is_set():
        try:
            with pika.BlockingConnection(next(brokers)) as connection:
                ensure_queue(connection, DEAD_LETTER_QUEUE, DEAD_LETTER_QUEUE_ARGUMENTS)
                ensure_queue(connection, QUEUE, QUEUE_ARGUMENTS)
                channel = connection.channel()
                if args.command == "submit":
                    submit(channel, args.job_id, args.text)
                    return
                work(channel, stopping)
        except (pika.exceptions.AMQPError, AMQPConnectorException, OSError, ValueError) as error:
            if not is_temporary(error):
                sys.exit(f"Cannot {args.command}: {error!r}")
            print(f"retrying after {error!r}", flush=True)
            time.sleep(1)
    if args.command == "submit":
        sys.exit("The job may or may not have been submitted. It is safe to run the same command again.")


if __name__ == "__main__":
    main()
