"""The check of exercise 06.1: an exchange routes to each department exactly the events that it needs.

Exchange types and wildcards are described at https://www.rabbitmq.com/tutorials/amqp-concepts.
"""

from __future__ import annotations

import collections
import itertools
from collections.abc import Iterable
from typing import Any

import pika
import pika.exceptions

from labsupport.checks.rabbitmq import EXPIRY_ARGUMENTS, QueueStage
from labsupport.checks.run import situation
from labsupport.observe.child import Child, Tell
from labsupport.observe.child.returned import quote
from labsupport.observe.wiretap import WireEvent, format_payloads

REGIONS = ("eu", "us", "asia")
KINDS = ("payment", "login", "fire")
SEVERITIES = ("info", "warning", "error")
# Each function takes the words of a routing key, and returns whether the department needs the event.
SUBSCRIPTIONS = {
    "billing": lambda region, kind, severity, *_: kind == "payment",
    "europe": lambda region, kind, severity, *_: region == "eu",
    "on-call": lambda region, kind, severity, *_: severity == "error" or kind == "fire",
}
BACKLOG_SIZE = 110  # This many events arrive while no worker is connected.
END_MARKER = b"the end"  # The check sends this message to each worker after a series of events.
# The check puts the significant words, and words that resemble them, in every position of a key.
WORDS = ("eu", "payment", "fire", "error", "europe")
MAX_EXTRA_WORDS = 6


def run_workers(given: Any, tell: Tell, urls: list[tuple[str, str]]) -> None:
    """In the child process, run one worker per department, each consuming on its own connection."""
    connections = []
    for department, url in urls:
        connections.append(pika.BlockingConnection(pika.URLParameters(f"{url}?heartbeat=0")))
        channel = connections[-1].channel()
        queue = given.subscribe(channel, department)
        if not _consumes(channel, queue):
            tell("no queue", department=department, returned=quote(queue))
    tell("returned")
    for connection in itertools.cycle(connections):
        connection.process_data_events(0.05)


def _consumes(channel: Any, queue: object) -> bool:
    """Start consuming from `queue`. Return False if that is not the name of a queue."""
    if not isinstance(queue, str):
        return False
    try:
        channel.basic_consume(queue, lambda *_: None, auto_ack=True)
    except pika.exceptions.ChannelClosedByBroker as error:
        if error.reply_code != pika.spec.NOT_FOUND:
            raise
        return False
    return True


def _times(count: int) -> str:
    return "once" if count == 1 else f"{count} times"


class Departments(QueueStage):
    """The test cases of exercise 06.1. The workers run in child processes, and the wiretap observes the deliveries."""

    passed = "each department received exactly the events that it needs, once, with any number of workers"

    def begin(self) -> None:
        super().begin()
        self.last_number = 100  # With three digits, no event's name is a prefix of another's.
        self.wire.is_own = lambda event: END_MARKER in event.bodies
        self.processes: list[Child] = []
        self.worker_queues: list[str] = []  # This holds the queue of each worker.

    # ---------------------------------------------------------------- test cases

    @situation("only billing has a worker", requirement=3)
    def example(self) -> None:
        self.start_workers(["billing"])
        self.check_routing("us.payment.info", "us.login.info")

    @situation("each department has one worker", requirement=3)
    def one_worker_per_department(self) -> None:
        self.stop_workers(why="this test case starts new workers")
        self.start_workers()
        self.check_routing(*map(".".join, itertools.product(REGIONS, KINDS, SEVERITIES)))

    @situation("some routing keys have extra words", requirement=3)
    def routing_keys_with_extra_words(self) -> None:
        unwanted = ("us.login.info.payment", "us.login.info.app.fire", "asia.login.info.error", "us.login.info.eu")
        self.publish_and_check(*unwanted, if_extra="hash_for_one_word" if self.has_sent("Queue.Bind", "#.") else "")
        longer = ("eu.login.info.app", "us.payment.info.card.visa", "asia.login.error.app", "us.fire.info.app")
        self.publish_and_check(*longer, if_missing="star_for_many_words")
        draw = self.run.random
        triples = itertools.product(WORDS, repeat=3)
        keys = [".".join([*words, *draw.choices(WORDS, k=draw.randint(0, MAX_EXTRA_WORDS))]) for words in triples]
        self.publish_and_check(*keys)

    @situation("each department has two workers", requirement=4)
    def two_workers_per_department(self) -> None:
        self.start_workers()
        self.publish_and_check(*["eu.payment.error"] * 6, if_extra="queue_for_each_worker")

    @situation("events arrive while no worker is connected", requirement=5)
    def no_worker_connected(self) -> None:
        queues = set(self.worker_queues)
        self.stop_workers(why="the next events arrive while no worker is connected")
        events = self.publish(*["eu.payment.error"] * self.inputs.tell("events", BACKLOG_SIZE))
        has_backlog = all(map(self.queues.waiting, queues))
        self.start_workers()
        is_temporary = self.has_sent("Queue.Declare", "exclusive=", "auto_delete=")
        self.check_deliveries(events, if_missing="gone_with_its_readers" if is_temporary and not has_backlog else "")
        expiring = [str(event) for event in self.wire.events if event.concerns(EXPIRY_ARGUMENTS)]
        self.must(
            not expiring,
            misconception="",
            sentence="your queue or its messages expire, so events are lost if the next worker starts too late",
            evidence=expiring[:1],
            at=next((event for event in self.wire.events if event.concerns(EXPIRY_ARGUMENTS)), None),
        )

    # ---------------------------------------------------------------- workers and events

    def has_sent(self, method: str, *texts: str) -> bool:
        """Return whether a worker has sent an AMQP method whose arguments contain one of these texts."""
        return any(text in event.text for event in self.wire.events if event.name == method for text in texts)

    def start_workers(self, departments: Iterable[str] = SUBSCRIPTIONS) -> None:
        """Start one more worker for each department, all in one process."""
        since = len(self.wire.events)
        who = f"workers {len(self._names) + 1}"
        names = self.departments = list(departments)
        urls = [(name, self.wire.relay(self.queues.url, name, process=who)) for name in names]
        self.wire.show(f"check: calls subscribe for {', '.join(names)}, and consumes from each returned queue")
        process = self.launch(who, run_workers, urls=urls)
        self.must_return(process, "`subscribe`")
        for event in process.heard("no queue"):
            self.must(
                False,
                misconception="",
                sentence=f"`subscribe` returned {event['returned']} for {event['department']}, which names no queue",
                expected="the name of a queue that it has declared",
                at=" from subscribe()",
                requirement=2,
            )
        self.processes.append(process)
        self.worker_queues += [event.words[0] for event in self.wire.events[since:] if event.name == "Basic.Consume"]

    def stop_workers(self, why: str) -> None:
        """Kill all workers, and wait until the broker has noticed."""
        for process in self.processes:
            self.kill(process, None, why=why)
        queues = set(self.worker_queues)
        self.settles(
            lambda: all(map(self.queues.take_back, queues)),
            what="the broker to notice that the workers have disconnected",
        )
        self.worker_queues.clear()
        self.processes.clear()

    def publish(self, *keys: str) -> dict[str, str]:
        """Publish an event for each routing key, and return a mapping from bodies to keys."""
        events = {f"event-{self.last_number + number}": key for number, key in enumerate(keys, 1)}
        self.last_number += len(events)
        self.story()
        self.wire.show(f"check: publishes {format_payloads([*events])} to the exchange events")
        with self.queues.channel() as channel:
            for body, key in events.items():
                channel.basic_publish("events", key, body.encode())
        return events

    def check_routing(self, *keys: str) -> None:
        """Call `publish_and_check` with the misconceptions that the workers' declarations prove."""
        exchanges = [event.words for event in self.wire.events if event.name == "Exchange.Declare"]
        self.must(
            any(name == "events" for name, _ in exchanges),
            misconception="",
            sentence="`subscribe` did not declare an exchange named `events`",
            at=" from subscribe()",
            requirement=1,
        )
        if len(set(self.worker_queues)) < len(self.worker_queues):  # Two departments consume from the same queue.
            if_missing = "one_queue_for_all"
        elif ("events", "direct") in exchanges:
            if_missing = "whole_keys_only"
        else:
            if_missing = ""
        self.publish_and_check(
            *keys,
            if_missing=if_missing,
            if_extra="everything_for_everybody" if ("events", "fanout") in exchanges else "",
        )

    def publish_and_check(self, *keys: str, if_missing: str = "", if_extra: str = "") -> None:
        """Publish an event for each routing key, and check the deliveries with `check_deliveries`."""
        self.check_deliveries(self.publish(*keys), if_missing=if_missing, if_extra=if_extra)

    def check_deliveries(self, events: dict[str, str], if_missing: str = "", if_extra: str = "") -> None:
        """Require that each department received exactly the events that it needs, once.

        Args:
            events: The published events, as returned by `publish`.
            if_missing: The misconception to report for a missing delivery.
            if_extra: The misconception to report for an extra delivery.
        """
        with self.queues.channel() as channel:
            for queue in self.worker_queues:  # Deliveries are round-robin, so each worker receives one end marker.
                channel.basic_publish("", queue, END_MARKER)
        self.settles(
            lambda: self.count_deliveries()[END_MARKER.decode()] == len(self.worker_queues), what="all events to arrive"
        )
        deliveries = {name: self.count_deliveries(name) for name in self.departments}
        declaration = (
            "queue.declare " if if_missing in ("gone_with_its_readers", "one_queue_for_all") else "queue.bind "
        )
        for (body, key), name in itertools.product(events.items(), self.departments):
            expected = int(SUBSCRIPTIONS[name](*key.split(".")))
            got = deliveries[name][body]
            self.about = (body,)
            sentence = (
                f"the department {name} received {body} (routing key {key}) {_times(got)}, but should "
                f"{'receive it once' if expected else 'not receive it'}"
            )
            evidence = [] if any(counts[body] for counts in deliveries.values()) else [f"no department received {body}"]
            self.must(
                got == expected,
                misconception=if_missing if got < expected else if_extra,
                sentence=sentence,
                expected=expected,
                got=got,
                evidence=evidence,
                at=self.last_delivery(body, name) if got > expected else (declaration, name),
                requirement=4 if expected and got > 1 else "",
            )

    def last_delivery(self, body: str, name: str) -> WireEvent | None:
        """Return the latest delivery of an event to a department."""
        return next(
            (event for event in reversed(self.events) if event.who == name and body.encode() in event.bodies), None
        )

    def count_deliveries(self, name: str = "") -> collections.Counter[str]:
        """Count the deliveries of each body to one department, or to all of them."""
        deliveries = [event for event in self.events if event.kind == "deliver" and name in ("", event.who)]
        return collections.Counter(body.decode() for event in deliveries for body in event.bodies)
