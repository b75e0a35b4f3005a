"""The check of exercise 06.1: events go to an exchange, and each department gets its own copy of what it wants.

The types of exchanges, and what `*` and `#` stand for: https://www.rabbitmq.com/tutorials/amqp-concepts.
"""

from __future__ import annotations

import collections
import itertools
from typing import Any

import pika

from labsupport.checks.answer import Child
from labsupport.checks.child import Tell
from labsupport.checks.rabbitmq import QueueStage
from labsupport.checks.run import situation

REGIONS, KINDS, SEVERITIES = ("eu", "us", "asia"), ("payment", "login", "fire"), ("info", "warning", "error")
WANTS = {
    "billing": lambda region, kind, severity, *_: kind == "payment",
    "europe": lambda region, kind, severity, *_: region == "eu",
    "on-call": lambda region, kind, severity, *_: severity == "error" or kind == "fire",
}
MANY = 110  # events that come while nobody reads
EXPIRES = ("x-expires=", "x-message-ttl=")  # after so many milliseconds a queue is gone, or what waits in it


def run_workers(given: Any, tell: Tell, urls: list[tuple[str, str]]) -> None:
    """In the child: workers of departments, each on a connection of its own, read the queues that they are told."""
    connections = []
    for department, url in urls:
        connections.append(pika.BlockingConnection(pika.URLParameters(f"{url}?heartbeat=0")))
        channel = connections[-1].channel()
        channel.basic_consume(given.subscribe(channel, department), lambda *_: None, auto_ack=True)
    tell("listening")
    for connection in itertools.cycle(connections):
        connection.process_data_events(0.05)


class Departments(QueueStage):
    """Three departments, whose workers a child holds; what reaches them is read from the wire."""

    passed = "each event came to each department that wants it, once, whoever of it was there"

    def begin(self) -> None:
        super().begin()
        self.sent = 100  # so that no event's name begins another's: a verdict tells of one event
        self.processes: list[Child] = []
        self.read: list[str] = []  # the queue of each worker

    # ---------------------------------------------------------------- the situations

    @situation("three departments listen")
    def three(self) -> None:
        self.open()
        exchanges = [event.words for event in self.wire.events if event.name == "Exchange.Declare"]
        shared = len(set(self.read)) < len(self.read)
        self.arrive(
            *map(".".join, itertools.product(REGIONS, KINDS, SEVERITIES)),
            missing="one_queue_for_all" if shared else "whole_keys_only" if ("events", "direct") in exchanges else "",
            too_many="everything_for_everybody" if ("events", "fanout") in exchanges else "",
        )

    @situation("some events have more words")
    def longer(self) -> None:
        elsewhere = ("us.login.info.payment", "us.login.info.app.fire", "asia.login.info.error", "us.login.info.eu")
        self.arrive(*elsewhere, too_many="hash_for_one_word")
        longer = ("eu.login.info.app", "us.payment.info.card.visa", "asia.login.error.app", "us.fire.info.app")
        self.arrive(*longer, missing="star_for_many_words")

    @situation("two workers in each department")
    def teams(self) -> None:
        self.open()
        self.arrive(*["eu.payment.error"] * 6, too_many="queue_for_each_worker")

    @situation("for a moment nobody reads")
    def away(self) -> None:
        for process in self.processes:
            self.kill(process, None, "an event comes while nobody is there")
        queues = set(self.read)
        self.settles(lambda: all(map(self.queues.take_back, queues)), "the broker to see that nobody is there")
        self.read.clear()
        events = self.publish(*["eu.payment.error"] * MANY)
        waits = all(map(self.queues.waiting, queues))
        self.open()
        self.judge(events, missing="" if waits else "gone_with_its_readers")
        ends = [str(event) for event in self.wire.events if event.concerns(EXPIRES)]
        self.must(not ends, "", "events wait for a time only, and the next worker may come later", "", "", *ends[:1])

    # ---------------------------------------------------------------- workers and events

    def open(self) -> None:
        """One more worker of each department begins to listen, all in one process."""
        since = len(self.wire.events)
        urls = [(name, self.wire.relay(self.queues.url, name)) for name in WANTS]
        process = self.launch("a department", run_workers, urls=urls)
        self.until(lambda: process.heard("listening"), "all departments to listen", by=process)
        self.processes.append(process)
        self.read += [event.words[0] for event in self.wire.events[since:] if event.name == "Basic.Consume"]

    def publish(self, *keys: str) -> dict[str, str]:
        """An event for each key; their bodies, with the keys."""
        events = {f"event-{self.sent + number}": key for number, key in enumerate(keys, 1)}
        self.sent += len(events)
        self.story()
        with self.queues.channel() as channel:
            for body, key in events.items():
                channel.basic_publish("events", key, body.encode())
        return events

    def arrive(self, *keys: str, missing: str = "", too_many: str = "") -> None:
        self.judge(self.publish(*keys), missing, too_many)

    def judge(self, events: dict[str, str], missing: str = "", too_many: str = "") -> None:
        """Each department has to get the events that it wants, once.

        Args:
            events: all that were published.
            missing, too_many: the misconceptions that an event too few or too many proves here.
        """
        with self.queues.channel() as channel:
            for queue in self.read:  # the broker gives them in turn to those who read one queue, so each gets an end
                channel.basic_publish("", queue, b"the end")
        self.settles(lambda: self.copies()["the end"] == len(self.read), "all events to arrive")
        came = {name: self.copies(name) for name in WANTS}
        for (body, key), (name, wants) in itertools.product(events.items(), WANTS.items()):
            wanted, got = int(wants(*key.split("."))), came[name][body]
            self.about = (body,)
            what = f"{body}, with the key {key}, came to {name} {got} time{'s' * (got != 1)}"
            nobody = [] if any(copies[body] for copies in came.values()) else [f"nobody got {body}"]
            self.must(got == wanted, missing if got < wanted else too_many, what, wanted, got, *nobody)

    def copies(self, name: str = "") -> collections.Counter[str]:
        """How often each body has come, to one department or to all of them."""
        deliveries = [event for event in self.events if event.kind == "deliver" and name in ("", event.who)]
        return collections.Counter(body.decode() for event in deliveries for body in event.bodies)
