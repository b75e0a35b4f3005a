"""The order system at work: a front that takes payments, two schedulers, a packer, each a process that may die.

    customer --gRPC--> front --> etcd <-- ann, bob: one of them leads, and relays --> RabbitMQ --> packer --> etcd

Whoever dies is started again. What an order has come to is read from the store, and believed from nobody else.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import itertools
import secrets
import time
from collections.abc import Callable
from concurrent.futures import Future
from typing import NamedTuple, TypeVar

import grpc

from labsupport.checks.answer import Child, ChildEnded
from labsupport.checks.rabbitmq import Queues
from labsupport.checks.rpc import beside
from labsupport.checks.stage import LOOK_S, Stage
from labsupport.checks.wire import WireEvent
from labsupport.lessons.l08_stores import etcd
from labsupport.lessons.l09_leader_election import leases
from labsupport.lessons.l14_order_system import pieces
from labsupport.lessons.l14_order_system.parts import ROUND_S, run_front, run_packer, run_scheduler
from labsupport.services import Etcd

T = TypeVar("T")

PAY = "/shop.Shop/Pay"
SCHEDULERS = ("ann", "bob")
OVER_S, ROUNDS = 20.0, 50  # until nothing can happen to an order any more
UNASKED_S = 1.0  # in which a relay goes on that does not wait for the broker


@dataclasses.dataclass(frozen=True)
class Fault:
    """What is done when one of these processes says, or hears, something of this kind about an order.

    Args:
        title: as a learner reads it.
        who: the processes.
        kinds: of messages; the fault strikes at one of them, which never arrives.
        deadly: the process is killed as well; else only its connection breaks.
        places: so many of them may be struck.
    """

    title: str
    who: tuple[str, ...]
    kinds: tuple[str, ...]
    deadly: bool
    places: int = 1


FRONT_DIES = Fault("the front dies", ("front",), ("command", "publish"), True, 2)
STORE_BREAKS = Fault("the front's connection to the store breaks", ("front",), ("command", "reply"), False, 2)
SCHEDULER_DIES = Fault("a scheduler dies", SCHEDULERS, ("command", "publish"), True, 2)
LINE_BREAKS = Fault("the broker's connection breaks", ("front", *SCHEDULERS), ("publish",), False)
PACKER_DIES = Fault("the packer dies", ("packer",), ("command", "ack"), True, 2)
FAULTS = (FRONT_DIES, STORE_BREAKS, SCHEDULER_DIES, LINE_BREAKS, PACKER_DIES)


class Invariant(NamedTuple):
    """What has to be true of every order, and the lesson that has the cure where it is not."""

    sentence: str
    cure: str


PACKED = Invariant("every order that is paid is packed", "lesson 14: the outbox")
PAID = Invariant("nothing is packed that nobody has paid", "lesson 14: the outbox")
TOLD = Invariant("an order to which the front said OK is paid", "lesson 08: it said OK, what did it promise")
CHARGED_ONCE = Invariant("no order is charged twice", "lesson 02: exactly-once effect")
PACKED_ONCE = Invariant("no order is packed twice", "lesson 12: a job can come twice")
FENCED = Invariant("the store refuses what a former leader writes", "lesson 09: a leader with a lease")
RULES = (PACKED, PAID, TOLD, CHARGED_ONCE, PACKED_ONCE, FENCED)


class Shop(Stage):
    """The processes of the order system, and what they have made of an order."""

    def begin(self) -> None:
        nodes = self._open.enter_context(self.run.lend(Etcd))
        self.store = next(node for node in nodes.nodes if nodes.size == 1 or node is not nodes.leader()).url
        self.leader = functools.partial(leases.holder, self.store, "leader")  # who leads, and by which lease
        self.queues = self._open.enter_context(Queues.of(self.run))
        self.queues.declare(pieces.QUEUE)
        self.team: dict[str, Child] = {}
        self.port = 0  # of the front
        self.order = ""
        self.customers: dict[str, Future] = {}
        self.supervise()

    def round_trip(self) -> None:
        leases.get(self.store, "leader")

    def facts(self) -> list[str]:
        charges, parcels = self.charges(self.order), self.parcels(self.order)
        return [f"{self.order}: charged {charges} ×, packed {parcels} ×"]

    # ---------------------------------------------------------------- the processes

    def supervise(self) -> None:
        """Start whoever has ended; what a learner's own mistake has ended is not started again."""
        for who in ("front", *SCHEDULERS, "packer"):
            child = self.team.get(who)
            if child and (child.failure or (not child.running and child.broke_down)):
                raise ChildEnded(child, "an order to be packed")
            if child is None or not child.running:
                self.team[who] = self._start(who)
        if opened := self.team["front"].heard("open"):
            self.port = opened[-1]["port"]

    def _start(self, who: str) -> Child:
        places = {"store": self.wire.relay(self.store, who), "broker": self.wire.relay(self.queues.url, who)}
        if who in SCHEDULERS:
            return self.launch(who, run_scheduler, **places, me=who)
        if who == "front":
            return self.launch(who, run_front, **places)
        child = self.answer.bare().start(run_packer, store=places["store"], broker=places["broker"])
        self._names[child] = who
        return child

    def ends_lease(self) -> None:
        if lease := self.leader()[1]:
            leases.revoke(self.store, lease)

    # ---------------------------------------------------------------- orders, and what happens to them

    def new_order(self) -> str:
        """An order that nobody has paid yet; a story begins."""
        self.order = f"order-{secrets.token_hex(3)}"  # another night on the same store may have the same seed
        self.story(self.order)
        return self.order

    def pays(self, asks_again: bool = True) -> Future:
        """A customer pays the order; one that `asks_again` does so until the front says OK."""
        self.until(lambda: self.team["front"].heard("open"), "the front to open")
        self.customers[self.order] = beside(self._pay, self.order, asks_again)
        return self.customers[self.order]

    def _pay(self, order: str, asks_again: bool) -> bool:
        deadline = time.monotonic() + 3 * OVER_S
        while time.monotonic() < deadline:
            with grpc.insecure_channel(f"127.0.0.1:{self.port}") as channel:
                try:
                    return channel.unary_unary(PAY)(order.encode(), timeout=3 * OVER_S) == b"paid"
                except grpc.RpcError:
                    if not asks_again:
                        return False
            time.sleep(ROUND_S)
        return False

    def strikes(self, fault: Fault, place: int = 1, asks_again: bool = True, times: int = 1) -> WireEvent | None:
        """Somebody pays a new order, and a fault strikes at its `place`-th message; None if there are not so many.

        One that strikes several `times` does the same to the tries that follow.
        """
        order, passing = self.new_order(), itertools.count(1)

        def wanted(event: WireEvent) -> bool:
            about = event.kind == "reply" or event.concerns([order])  # answers do not say to what
            return event.who in fault.who and event.kind in fault.kinds and about and next(passing) >= place

        held = self.wire.stop_at(wanted)
        self.pays(asks_again)
        self.until(lambda: held.reached or self.is_over(order), "the next step of an order")
        if not held.reached:
            held.release()
            return None
        who, what = held.event.who, f"{fault.title}, and {spoken(held.event)} is lost"
        if fault.deadly:
            self.kill(self.team[who], held, what)
            if self.leader()[0] == who:
                self.ends_lease()  # as etcd does two seconds later
            return held.event
        if held.event.sent:  # who waits for the broker's word does nothing now
            done = len(self.said(self.team[who], "command"))
            self.within(UNASKED_S, lambda: len(self.said(self.team[who], "command")) > done)
        self.wire.note(f"check: {what}")
        stops = [held]
        for _ in range(1, times):
            stops.append(self.wire.stop_at(wanted))  # before the next try begins
            stops[-2].cut()
            self.until(lambda: stops[-1].reached or self.customers[order].done(), "the next try")
        stops[-1].cut()
        return held.event

    def sleeps(self) -> bool:
        """A leader sleeps until there is another one, and goes on; whether the store takes what it writes then."""
        self.story("key=schedule")
        held = self.wire.stop_at(lambda event: event.who in SCHEDULERS and _writes_schedule(event))
        self.until(lambda: held.reached, "a schedule")
        old = held.event.who
        self.wire.note(f"check: {old} sleeps, and the lease ends")
        self.ends_lease()
        self.until(
            lambda: any(event.who != old and _writes_schedule(event) for event in self.events), "another schedule"
        )
        self.wire.note(f"check: {old} wakes up, and writes what it was about to write")
        seen = len(self.wire.events)
        held.release()
        asked = (old, "reply", held.event.name)  # a thread of it may ask other things, such as for its lease
        answers = lambda: [one for one in self.wire.events[seen:] if (one.who, one.kind, one.name) == asked]  # noqa: E731
        answer = self.until(answers, "the store's answer")[0]
        return answer.name == "kv/put" or "succeeded=True" in answer.words

    def broker_restarts(self) -> None:
        """Somebody pays a new order; the broker is restarted when it is the only one that has the event."""
        order = self.new_order()
        held = self.wire.stop_at(lambda event: event.who == "packer" and event.kind == "command")
        self.pays()
        self.until(lambda: held.reached and not self.in_outbox(order), "an event that only the broker has")
        self.wire.note("check: the broker is restarted; the packer has got the event, and done nothing yet")
        with self.queues.down():
            held.cut()

    def until(self, condition: Callable[[], T], what: str, by: Child | None = None) -> T:
        """Here no process is waited for alone: whoever dies meanwhile is started again."""
        began, rounds = time.monotonic(), self._rounds()
        while True:
            self.supervise()
            with contextlib.suppress(OSError):  # the store has no leader for a moment, or a busy disk
                if value := condition():
                    return value
            waited_s, worked = time.monotonic() - began, self._rounds() - rounds
            if waited_s > OVER_S and (worked > ROUNDS or waited_s > 3 * OVER_S):  # a busy machine takes its time
                told = [event["what"] for who in SCHEDULERS for event in self.team[who].heard("outage")]
                ended = told[-1:] if len(told) >= worked else []  # each round, by this exception
                sentence = f"in {waited_s:.0f} s and {worked} rounds of the schedulers there was not {what}"
                self.must(False, "", sentence, what, *ended)
            time.sleep(LOOK_S)

    # ---------------------------------------------------------------- what has become of an order

    def is_over(self, order: str) -> bool:
        """Whether nothing can change an order any more: no customer, outbox, scheduler, queue or packer has it."""
        if not self.customers[order].done() or self.in_outbox(order) or self.queues.waiting(pieces.QUEUE):
            return False
        rounds = self._rounds()
        self.until(lambda: self._rounds() > rounds + 1, "the next round of a scheduler")  # one may have it in hand
        return not self.queues.in_hand(pieces.QUEUE) and not self.queues.waiting(pieces.QUEUE)

    def in_outbox(self, order: str) -> bool:
        """Whether its event, or another thing about it, waits for a relay."""
        return any(order in key + event for key, event in etcd.read(self.store, "outbox/")[0].items())

    def _rounds(self) -> int:
        return sum(len(self.team[who].heard("round")) for who in SCHEDULERS)

    def charges(self, order: str) -> int:
        """How often the customer's money was taken."""
        found = etcd.ask(self.store, "kv/range", key=etcd.coded(f"orders/{order}")).get("kvs")
        return int(found[0]["version"]) if found else 0

    def parcels(self, order: str) -> int:
        return len(etcd.read(self.store, f"parcels/{order}/")[0])

    def packed_at(self, order: str) -> list[float]:
        """When each of its parcels was made, on the machine's clock."""
        said = [event for event in self.wire.events if event.who == "packer" and event.kind in ("command", "reply")]
        return [
            answer.at
            for asked, answer in itertools.pairwise(said)
            if asked.concerns([f"parcels/{order}/"]) and "succeeded=True" in answer.words
        ]

    def broken(self, order: str) -> Invariant | None:
        """Wait until an order is over; the rule that it has broken."""
        self.until(self.customers[order].done, "the front's answer to the customer")
        self.until(lambda: self.is_over(order), f"the end of {order}, packed and out of the outbox")
        charges, parcels = self.charges(order), self.parcels(order)
        if parcels and not charges:
            return PAID
        if self.customers[order].result() and not charges:
            return TOLD
        if charges > 1:
            return CHARGED_ONCE
        return PACKED if parcels < charges else PACKED_ONCE if parcels > 1 else None


def spoken(event: WireEvent) -> str:
    """A message in words."""
    said = {"publish": "a message to the broker", "ack": "an acknowledgement", "reply": "the store's answer"}
    return said.get(event.kind) or ("a deletion in the store" if "delete" in event.name else "a write to the store")


def _writes_schedule(event: WireEvent) -> bool:
    return event.kind == "command" and event.concerns(["key=schedule"]) and event.concerns(["value="])
