"""Inspect and control RabbitMQ from a check, and provide the consumer cases that are specific to RabbitMQ.

See https://www.rabbitmq.com/docs/confirms for acknowledgements, redelivery and prefetch, and
https://www.rabbitmq.com/docs/dlx for dead-letter exchanges.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Sequence
from typing import Any
from urllib.parse import unquote, urlsplit

import pika
import pika.exceptions
from pika.adapters.blocking_connection import BlockingChannel

from labsupport.checks.consumer import Consumer, Job
from labsupport.checks.consumer.base import ACKNOWLEDGED, APPLIED_ONCE
from labsupport.checks.run import Misconception, Run
from labsupport.checks.stage import Stage
from labsupport.observe.child import ChildEnded
from labsupport.observe.wiretap import format_payloads, one_line
from labsupport.services import RabbitMQ

# If a malformed message is delivered this many times, the check concludes that the worker requeues it forever.
ENDLESS_DELIVERIES = 5
EXPIRY_ARGUMENTS = ("x-expires=", "x-message-ttl=")  # These queue arguments make a queue or its messages expire.
REFUSALS = (
    pika.exceptions.AMQPChannelError,
    pika.exceptions.ProbableAccessDeniedError,  # pika raises this when the connection limit is reached.
    pika.exceptions.UnroutableError,
    pika.exceptions.NackError,
)


class Queues:
    """The client with which a check inspects and fills RabbitMQ's queues. Its traffic bypasses the wiretap proxy.

    It reconnects after a broker restart.

    Args:
        run: The current run of the check. It is ended if the learner's code has made the broker unusable.
        server: The broker.
        url: The URL of the virtual host that the check uses.

    Attributes:
        show: The function that receives a note for each change that the check makes. Assign `Wiretap.show` to it.
    """

    def __init__(self, run: Run, server: RabbitMQ, url: str) -> None:
        self.url = url
        self.show: Callable[[str], None] = lambda text: None
        self._run = run
        self._server = server
        self._connection: pika.BlockingConnection | None = None
        self._channel: BlockingChannel | None = None
        self._batch_channel: BlockingChannel | None = None

    @classmethod
    @contextlib.contextmanager
    def of(cls, run: Run) -> Iterator[Queues]:
        """Yield a client for an empty virtual host, which is deleted afterward."""
        with run.lend(RabbitMQ) as rabbit, rabbit.namespace() as url:
            yield cls(run, rabbit, url)

    @contextlib.contextmanager
    def channel(self) -> Iterator[BlockingChannel]:
        """Yield an open channel with publisher confirms.

        If the broker refuses an operation, the answer fails: it must have exhausted a limit or changed a queue.
        """
        try:
            if self._connection is None:
                parameters = pika.URLParameters(self.url)
                parameters.heartbeat = 0  # Disable heartbeats, because this connection can be idle for minutes.
                self._connection = pika.BlockingConnection(parameters)
            if self._channel is None or self._channel.is_closed:
                self._channel = self._connection.channel()
                self._channel.confirm_delivery()
            yield self._channel
        except REFUSALS as refusal:
            self._run.reject(
                misconception="",
                summary=f"after your code ran, the broker rejected an operation that it had accepted before: {refusal}",
                expected="the queues keep their original configuration",
                got=refusal,
            )

    def declare(self, queue: str, **arguments: Any) -> None:
        """Create a durable queue. The keywords are its optional arguments, such as ``x-max-length``."""
        self.show(f"check: declares the durable queue {queue}{f' with {arguments}' if arguments else ''}")
        with self.channel() as channel:
            channel.queue_declare(queue, durable=True, arguments=arguments)

    def publish(self, queue: str, *bodies: bytes, **properties: Any) -> None:
        """Publish persistent messages, and wait until the broker has stored them."""
        settings = {name: value for name, value in properties.items() if value}
        settings_text = f" with {one_line(settings, 130)}" if settings else ""
        self.show(f"check: publishes {format_payloads(bodies)} to the queue {queue}{settings_text}")
        sent = pika.BasicProperties(delivery_mode=2, **properties)
        with self.channel() as channel:
            for body in bodies[:1]:  # This raises an exception if the queue no longer exists.
                channel.basic_publish("", queue, body, sent, mandatory=True)
            if len(bodies) > 1:
                self._publish_together(channel.connection, queue, bodies[1:], sent)

    def _publish_together(
        self, connection: pika.BlockingConnection, queue: str, bodies: Sequence[bytes], sent: pika.BasicProperties
    ) -> None:
        """Publish messages in one transaction, which costs one round trip and one disk write for all of them."""
        if self._batch_channel is None or self._batch_channel.is_closed:
            self._batch_channel = connection.channel()
            self._batch_channel.tx_select()
        for body in bodies:
            self._batch_channel.basic_publish("", queue, body, sent)
        self._batch_channel.tx_commit()

    def waiting(self, queue: str) -> int:
        """Return the number of messages that are ready for delivery, or 0 if the queue does not exist."""
        found = self._status(queue)
        return found.message_count if found else 0

    def in_hand(self, queue: str) -> int:
        """Return the number of messages that have been delivered but not acknowledged."""
        if not self.exists(queue):
            return 0
        return self._server.queue_depth(queue, vhost=unquote(urlsplit(self.url).path[1:])).unacked

    def exists(self, queue: str) -> bool:
        return self._status(queue) is not None

    def take_back(self, queue: str) -> bool:
        """Return whether the broker has noticed that all consumers are gone, and has requeued their messages."""
        found = self._status(queue)
        return not found or not (found.consumer_count or self.in_hand(queue))

    def take(self, queue: str) -> tuple[pika.BasicProperties, bytes] | None:
        """Remove the first message from a queue and return its properties and body, or None if the queue is empty."""
        with self.channel() as channel:
            method, properties, body = channel.basic_get(queue, auto_ack=True)
            if method:
                self.show(f"check: takes {format_payloads([body])} from the queue {queue}")
            return (properties, body) if method else None

    def round_trip(self) -> None:
        """Test the broker's response time: publish a persistent message, and wait for the broker to confirm it.

        The time that this takes includes a disk write.
        """
        with self.channel() as channel:
            channel.queue_declare("lab.echo", durable=True)
            channel.basic_publish("", "lab.echo", b"are you there?", pika.BasicProperties(delivery_mode=2), True)
            channel.queue_delete("lab.echo")

    def delete(self, queue: str) -> None:
        with self.channel() as channel:
            channel.queue_delete(queue)

    @contextlib.contextmanager
    def down(self) -> Iterator[None]:
        """Stop the broker for the duration of a `with` block, and restart it afterward."""
        self._connection = self._channel = self._batch_channel = None
        self.show("check: stops the broker")
        with self._server.down():
            yield
        self.show("check: the broker is running again")

    def _status(self, queue: str) -> Any:
        """Return the queue's message and consumer counts, or None if it does not exist."""
        with self.channel() as channel:
            try:
                return channel.queue_declare(queue, passive=True).method
            except pika.exceptions.ChannelClosedByBroker:
                return None


class QueueStage(Stage):
    """The base class of checks for code that uses RabbitMQ. `queues` is the check's own client."""

    def begin(self) -> None:
        self.queues = self._open.enter_context(Queues.of(self.run))
        self.queues.show = self.wire.show

    def round_trip(self) -> None:
        self.queues.round_trip()

    def restart_broker(self) -> None:
        """Stop the broker and start it again."""
        with self.queues.down():
            pass


class QueueConsumer(Consumer):
    """The base class of checks for a consumer that takes its jobs from a RabbitMQ queue.

    Attributes:
        dead: The name of the dead-letter queue that belongs to the worker's queue.
    """

    source: Queues

    def begin(self) -> None:
        self.source = self._open.enter_context(Queues.of(self.run))
        self.source.show = self.wire.show

    def round_trip(self) -> None:
        self.source.round_trip()

    def new_queue(self, name: str) -> None:
        """Choose a new queue name, starting with `name`, for future workers. Declare the matching dead-letter queue."""
        self.queue = f"{name}-{self.run.random.randrange(16**4):04x}"
        self.dead = f"{self.queue}.dead"
        self.source.declare(self.dead)

    def poison_messages_arrive(
        self, *bodies: bytes, crashed: Misconception = "", requeued: Misconception = "", discarded: Misconception = ""
    ) -> None:
        """Publish malformed messages and then a valid job. The malformed ones must go to the dead-letter queue.

        Args:
            bodies: The payloads of the malformed messages.
            crashed: The worker exited with an exception.
            requeued: The worker requeued a malformed message on every delivery.
            discarded: A malformed message disappeared instead of being dead-lettered.
        """
        poison = [Job(body, (body.decode(errors="replace"),)) for body in bodies]
        # Valid jobs are mixed in, so that a rejection can hit one that is not yet acknowledged.
        *mixed, valid = self.more(4)
        self.story(*(str(each) for each in poison))
        self.publish(*self.inputs.interleaved("published messages", poison, mixed), valid)
        expected = f"the message is moved to {self.dead}"

        def is_decided() -> bool:
            return max(map(self.delivered, poison)) >= ENDLESS_DELIVERIES or self.settled(*poison, *mixed, valid)

        try:
            self.until(
                is_decided,
                what=f"{len(poison)} malformed messages and the valid job after them to be acknowledged or rejected",
            )
        except ChildEnded as ended:
            if not (failure := ended.child.failure):
                raise
            sentence = f"the worker crashed on a malformed message: {failure.lines[-1]}"
            self.must(
                False,
                misconception=crashed,
                sentence=sentence,
                expected=expected,
                got=failure.kind,
                at=ended.child,
            )
        times = max(map(self.delivered, poison))
        self.must(
            times < ENDLESS_DELIVERIES,
            misconception=requeued,
            sentence=f"a malformed message was delivered {times} times",
            expected=expected,
            got="the message is requeued every time",
            at=self.last_sent("retry"),
        )
        refused = [body for event in self.said(self.worker, "refuse") for body in event.bodies]
        for job in (*mixed, valid):
            self.must(
                job.body not in refused,
                misconception="",
                sentence=f"the valid job {job} was dead-lettered together with the malformed messages",
                expected="the job is acknowledged",
                at=self.settlement(job),
                requirement=ACKNOWLEDGED,
            )
        # Wait for the rejected messages to reach the dead-letter queue, because the broker moves them asynchronously.
        self.happens(lambda: self.source.waiting(self.dead) >= len(refused))
        missing = len(poison) - self.source.waiting(self.dead)
        self.must(
            not missing,
            misconception=discarded,
            sentence=f"{missing} of {len(poison)} malformed messages were discarded instead of being dead-lettered",
            expected=f"the messages are moved to {self.dead}",
            got="they are in no queue",
            at=next((event for event in self.said(self.worker, "ack") if set(bodies) & set(event.bodies)), None),
        )
        self.must_be_right("", "the store is wrong after the worker received malformed messages")

    def broker_restarts_before_ack(self) -> None:
        """Test redelivery after a broker restart: restart the broker before a finished job's ack has reached it."""
        job = self.next_job()
        stop = self.publish_and_hold(job, "ack")
        with self.source.down():
            stop.cut()
        self.wait_for_recovery(job, times=2)
        self.must(
            not self.last_sent("refuse"),
            misconception="",
            sentence=f"the worker dead-lettered the valid job {job} after the broker had restarted",
            at=self.last_sent("refuse"),
        )
        self.must_be_right(
            "", f"the broker restarted and redelivered {job}, which left the store wrong", requirement=APPLIED_ONCE
        )
