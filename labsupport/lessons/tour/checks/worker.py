"""Check task T.6 on RabbitMQ and Redis, and kill the worker just before it stores a card."""

from __future__ import annotations

from typing import Any

from labsupport.checks.rabbitmq import Queues
from labsupport.checks.run import situation
from labsupport.lessons.tour.checks import CUSTOMERS
from labsupport.lessons.tour.checks.store import StoreStage

QUEUE = "orders"


def work(given: Any, tell: Any, broker_url: str, store_url: str) -> None:
    given.card_worker(broker_url, store_url)


class Working(StoreStage):
    """The test cases of task T.6."""

    passed = "every card was stored, although we killed your worker in the middle of a job"

    def begin(self) -> None:
        super().begin()
        self.queues = self.keep_open(Queues.of(self.run))
        self.queues.show = self.wire.show

    def round_trip(self) -> None:
        super().round_trip()
        self.queues.round_trip()

    @situation("two jobs arrive", requirement=1)
    def two_jobs(self) -> None:
        names = self.run.random.sample(CUSTOMERS, 2)
        self.queues.declare(QUEUE)
        self.queues.publish(QUEUE, *(name.encode() for name in names))
        self.start_worker()
        self.require_cards(names)

    @situation("the worker is killed before the card reaches Redis", requirement=3)
    def crash(self) -> None:
        name = self.run.random.choice(CUSTOMERS)
        held = self.wire.stop_at(lambda event: event.kind == "command" and event.concerns([f"Hello, {name}"]))
        self.queues.publish(QUEUE, name.encode())
        self.until(lambda: held.reached, what=f"your worker to store {name}'s card", requirement=1)
        self.kill(self.worker, held, why="the card never reaches Redis")
        self.settles(lambda: self.queues.take_back(QUEUE), what="the broker to notice the crash")
        self.must(
            self.queues.waiting(QUEUE),
            misconception="acknowledges_too_early",
            sentence=f"we killed your worker, and {name}'s order was lost: it is neither in Redis nor in the queue",
            at=self.worker,
        )
        self.start_worker()
        self.require_cards([name])

    def start_worker(self) -> None:
        broker_url = self.wire.relay(self.queues.url)
        self.worker = self.launch("worker", work, broker_url=broker_url, store_url=self.wire.relay(self.url))

    def cards(self) -> list[str]:
        return self.store.lrange("cards", 0, -1) if self.store.type("cards") == "list" else []

    def require_cards(self, names: list[str]) -> None:
        expected = [f"Hello, {name}" for name in names]
        self.happens(lambda: len(self.cards()) >= len(expected))
        self.must(
            self.cards() == expected,
            misconception="",
            sentence=f"the list 'cards' does not hold the greeting for {' and then for '.join(names)}",
            expected=str(expected),
            got=str(self.cards()),
            requirement=1,
        )
        self.must(
            self.happens(lambda: not self.queues.waiting(QUEUE) and not self.queues.in_hand(QUEUE)),
            misconception="",
            sentence="your worker stored a card, but the broker is still waiting for the job's acknowledgement",
            requirement=2,
        )
