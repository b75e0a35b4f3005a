"""Check task T.6 on RabbitMQ and Redis, and kill the worker just before it stores a card."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Any

from pika.adapters import select_connection
from pika.connection import Parameters

from labsupport.checks.ledger import preload_client
from labsupport.checks.rabbitmq import Queues
from labsupport.checks.run import situation
from labsupport.lessons.tour.checks import CUSTOMERS
from labsupport.lessons.tour.checks.store import StoreStage
from labsupport.observe.child import ChildEnded, own_work
from labsupport.observe.child.clock import CLOCK, MUCH_LATER_S
from labsupport.observe.wiretap import Stop

QUEUE = "orders"
TICK_S = 0.02
NOT_AN_INTEGER = "required argument is not an integer"  # pika packs a delivery tag with `struct`, which raises this.
MAX_ROUND_TRIPS = 20  # A job needs fewer, even on a new connection to Redis. A worker that polls is never quiet.


def preload() -> None:
    preload_client()


def work(given: Any, tell: Any, broker_url: str, store_url: str) -> None:
    # pika times the answer's `inactivity_timeout`, and notices a jump of the clock only when it wakes up.
    CLOCK.share_with("pika")
    with own_work():
        select_connection._PollerBase._MAX_POLL_TIMEOUT = TICK_S
    # With these defaults, the jump breaks no connection.
    Parameters.DEFAULT_HEARTBEAT_TIMEOUT = 0
    Parameters.DEFAULT_SOCKET_TIMEOUT = 2 * MUCH_LATER_S
    Parameters.DEFAULT_STACK_TIMEOUT = 2 * MUCH_LATER_S
    given.card_worker(broker_url, store_url)


class Working(StoreStage):
    """The test cases of task T.6."""

    passed = "every card was stored, although we killed your worker in the middle of a job"

    def begin(self) -> None:
        super().begin()
        self.queues = self.keep_open(Queues.of(self.run))
        self.queues.show = self.wire.show
        self.expected: list[str] = []

    def round_trip(self) -> None:
        super().round_trip()
        self.queues.round_trip()

    def before_each(self) -> None:
        """Keep the cards, because a worker must leave those of earlier jobs alone."""

    @situation("two jobs arrive", requirement=1)
    def two_jobs(self) -> None:
        self.names = self.run.random.sample(CUSTOMERS, 2)
        self.queues.declare(QUEUE)
        self.order(*self.names)
        self.start_worker()
        self.require_cards()

    @situation("another customer has the same name", requirement=1)
    def namesake(self) -> None:
        self.order(self.names[-1])
        self.require_cards()

    @situation("a job arrives after a quiet hour", requirement=1)
    def quiet_hour(self) -> None:
        self.wait_for_reaction(self.worker)
        self.wire.show("check: advances your worker's clock by an hour")
        self.worker.advance(MUCH_LATER_S)
        self.sleep(3 * TICK_S)
        self.wait_for_reaction(self.worker)
        self.order("Zoë")
        self.require_cards()

    @situation("the worker is killed before the card reaches Redis", requirement=3)
    def crash(self) -> None:
        name = "Zoë"  # The previous card has this name too, which must not make the redelivered job look finished.
        held = self.hold_command(name)  # A worker may save the job itself before it makes the card.
        self.order(name)
        self.require_recovery(name, held)

    @situation("the worker is killed after the first of two jobs", requirement=3)
    def crash_with_backlog(self) -> None:
        first = self.hold_card("Tony")  # The second job must be there before the first one is acknowledged.
        second = self.hold_card("Vint")
        self.order("Tony", "Vint")
        first.release()
        self.require_recovery("Vint", second)

    @situation("the worker is killed during the first of two jobs", requirement=3)
    def crash_with_slow_job(self) -> None:
        first = self.hold_card("Whitfield")
        self.order("Whitfield", "Shafi")
        self.until(lambda: first.reached, what="your worker to store Whitfield's card", requirement=1)
        self.wait_until_quiet()  # A worker that runs several jobs at once finishes the second one now.
        self.require_recovery("Whitfield", first)

    def wait_until_quiet(self) -> None:
        """Wait until the worker has exchanged no message during two round trips to the servers."""
        counts = [len(self.events)]
        while len(counts) <= MAX_ROUND_TRIPS and counts.count(counts[-1]) < 3:
            self.round_trip()
            self.wait_for_reaction(self.worker)
            self.worker.sync()
            counts.append(len(self.events))

    def hold_command(self, text: str) -> Stop:
        return self.wire.stop_at(lambda event: event.kind == "command" and event.concerns([text]))

    def hold_card(self, name: str) -> Stop:
        """Hold the command with the greeting, or with the name if the worker composes its greetings inside Redis."""
        sends_greetings = any(event.kind == "command" and event.concerns(self.expected) for event in self.wire.events)
        return self.hold_command(f"Hello, {name}" if sends_greetings else name)

    def require_recovery(self, name: str, held: Stop) -> None:
        """Kill the worker while a card is on its way. After that, a card may be stored twice, but none may be lost."""
        self.until(lambda: held.reached, what=f"your worker to store {name}'s card", requirement=1)
        self.wait_for_reaction(self.worker)
        self.kill(self.worker, held, why="the card never reaches Redis")
        self.settles(lambda: self.queues.take_back(QUEUE), what="the broker to notice the crash")
        killed = self.worker
        is_queued = self.queues.waiting(QUEUE)
        if is_queued or self.store.keys() != ["cards"]:  # A worker may keep its unfinished jobs under another key.
            self.start_worker()
            self.wait_for(lambda: not self.missing())
        # An acknowledgement with `multiple` lists the earlier jobs before the one whose tag it has.
        is_covered = any(name.encode() in ack.bodies[:-1] for ack in self.said(killed, "ack"))
        self.must(
            is_queued or not self.missing(),
            misconception="acknowledges_multiple" if is_covered else "acknowledges_too_early",
            sentence=f"we killed your worker, and {name}'s order was lost: it is neither in 'cards' nor in the queue",
            at=killed,
        )
        self.must(
            not self.missing(),
            misconception="",
            sentence=f"we killed your worker and restarted it, and the list 'cards' now lacks {self.missing()}",
            expected=self.expected,
            got=self.stored(),
        )
        self.require_empty_queue()

    def order(self, *names: str) -> None:
        self.earlier_cards = self.cards()
        self.expected += [f"Hello, {name}" for name in names]
        self.queues.publish(QUEUE, *(name.encode() for name in names))

    def start_worker(self) -> None:
        broker_url = self.wire.relay(self.queues.url)
        self.worker = self.launch("worker", work, broker_url=broker_url, store_url=self.wire.relay(self.url))

    def cards(self) -> list[str]:
        return self.store.lrange("cards", 0, -1) if self.store.type("cards") == "list" else []

    def stored(self) -> str:
        """Describe what Redis holds under the key 'cards'."""
        kind = self.store.type("cards")
        if kind == "list":
            return str(self.cards())
        return "no key 'cards'" if kind == "none" else f"a Redis {kind} under the key 'cards', and not a list"

    def missing(self) -> list[str]:
        return list((Counter(self.expected) - Counter(self.cards())).elements())

    def wait_for(self, condition: Callable[[], object]) -> object:
        """Wait as `happens` does, and explain the usual reasons why a worker stops."""
        try:
            return self.happens(condition)
        except ChildEnded:
            is_automatic = any("no_ack" in event.text for event in self.events if event.sent)
            self.must(
                not (is_automatic and self.said(self.worker, "ack")),
                misconception="acknowledges_twice",
                sentence="your worker acknowledged a job that the broker had already deleted",
                at=next(iter(self.said(self.worker, "ack")), None),
                requirement=3,
            )
            self.require_valid_tags()
            self.must(
                self.worker.broke_down,
                misconception="",
                sentence="your function returned, but a worker must keep waiting for jobs",
                at=self.worker,
                requirement=1,
            )
            raise

    def require_valid_tags(self) -> None:
        """Explain a failure if pika or the broker has refused the argument of a `basic_ack`."""
        failure = self.worker.failure
        if failure and failure.frames and "basic_ack(" in failure.frames[-1].source:
            self.must(
                failure.message != NOT_AN_INTEGER,
                misconception="wrong_delivery_tag",
                sentence="your worker called `basic_ack` with a delivery tag that is not an integer",
                at=self.worker,
                requirement=2,
            )
        # An acknowledgement has the bodies of the unacknowledged jobs that it names.
        unknown = [ack for ack in self.said(self.worker, "ack") if not ack.bodies]
        if unknown and any(event.concerns(["unknown delivery tag"]) for event in self.events if not event.sent):
            self.must(
                False,
                misconception="wrong_delivery_tag",
                sentence="the broker closed the channel, because your worker acknowledged an unknown delivery tag",
                at=unknown[0],
                requirement=2,
            )

    def require_cards(self) -> None:
        self.wait_for(lambda: len(self.cards()) >= len(self.expected))
        cards = self.cards()
        self.must(
            Counter(cards) == Counter(self.expected),
            misconception="",
            sentence="the list 'cards' does not hold one greeting for each job",
            expected=self.expected,
            got=self.stored(),
        )
        self.must(
            cards[: len(self.earlier_cards)] == self.earlier_cards,
            misconception="",
            sentence="your worker did not append the new card to the end of the list 'cards'",
            expected=self.earlier_cards + self.expected[len(self.earlier_cards) :],
            got=cards,
        )
        self.require_empty_queue()
        # A worker that ends just after its last job fails this case, and not the next one.
        self.wait_until_quiet()
        self.wait_for(lambda: not self.worker.has_ended)

    def require_empty_queue(self) -> None:
        is_empty = self.wait_for(lambda: not self.queues.waiting(QUEUE) and not self.queues.in_hand(QUEUE))
        if not is_empty:
            self.require_valid_tags()
        self.must(
            is_empty,
            misconception="",
            sentence="your worker stored a card, but the broker is still waiting for the job's acknowledgement",
            requirement=2,
        )
