"""Check exercise 14.1: every paid order must be packed exactly once, whichever process crashes and whenever it does.

The pattern is described in C. Richardson, *Transactional outbox*,
https://microservices.io/patterns/data/transactional-outbox.html.
"""

from __future__ import annotations

import contextlib
import itertools
import json
from collections.abc import Iterator, Mapping

from labsupport.checks.run import Misconception, situation
from labsupport.checks.stage import starts_lane
from labsupport.lessons.l14_order_system import shop
from labsupport.observe.child import Child, ChildEnded
from labsupport.observe.wiretap import WireEvent

# A verdict uses these phrases to say what happened to an order that violates an invariant.
VIOLATIONS = {
    shop.PACKED: "was paid but never packed",
    shop.PAID: "was packed but never paid",
    shop.TOLD: "was confirmed to the customer but never paid",
    shop.CHARGED_ONCE: "was charged more than once",
    shop.PACKED_ONCE: "was packed more than once",
}
REQUIREMENTS = {shop.CHARGED_ONCE: 1, shop.TOLD: 2, shop.PAID: 5, shop.PACKED_ONCE: 5}
EXAMPLE_ORDER = "order-1"
BLOCKED_S = 2.0  # A second request for an order that takes longer than this is probably waiting for the first.
NO_OTHER_EXCEPTION = (
    "`pay` and `relay` may let the exception of a broken connection propagate, and they will be called again. "
    "They must not raise any other exception."
)
NOT_MANDATORY = (
    "Your relay publishes without the mandatory flag, though. If the queue `pack` were missing, RabbitMQ would discard "
    "the event without an error, and your relay would delete the only copy. Publish with `mandatory=True` on a channel "
    "with confirms."
)


@contextlib.contextmanager
def _citing_the_rule_on_exceptions() -> Iterator[None]:
    """Quote the statement's rule on exceptions if one ends a test case whose own requirement allows them."""
    try:
        yield
    except ChildEnded as ended:
        ended._requirement = NO_OTHER_EXCEPTION
        raise


class Outbox(shop.Shop):
    """Place orders, and inject a fault at each step of their processing."""

    passed = "every paid order was charged once and packed once despite crashes, retries and broken connections"
    supervised: tuple[str, ...] = (shop.API,)  # A case's first wait starts the other processes that it needs.

    def before_each(self) -> None:
        self.supervised = shop.Shop.supervised

    @situation("the example's order is paid", requirement="the order is charged")
    def example_is_paid(self) -> None:
        self.supervised = (shop.API,)  # The schedulers would call `relay`, which may still be a stub.
        self.order = EXAMPLE_ORDER
        self.story(self.order)
        self.until(self.request_payment().done, what="`pay` to return", requirement=shop.PAY_RETURNS)
        self.must(
            self.charges(self.order),
            misconception="",
            sentence=f"`pay` returned without writing the key `orders/{self.order}`",
            at=" from pay()",
        )
        # A dual write leaves no pending event. A later case shows the crash that it does not survive.
        api = self.processes[shop.API]
        api.sync()
        self.must(
            self._outbox() or self.said(api, "publish"),
            misconception="",
            sentence=f"`pay` stored no event for {self.order} under the prefix `outbox/`",
            at=" from pay()",
            requirement=3,
        )

    @situation("the example's event is relayed", requirement=4)
    def example_is_relayed(self) -> None:
        self.must_hold("although no fault was injected", if_unpacked=4)
        if any(event.kind == "publish" and not event.is_mandatory for event in self.wire.events):
            self.run.remark = NOT_MANDATORY

    @situation("two orders are paid without faults", requirement=5)
    def no_faults(self) -> None:
        name = self.new_order()
        for self.order in (f"{name}0", name):  # The second ID is a prefix of the first.
            self.request_payment()
            self.must_hold("although no fault was injected")

    @situation("the API service crashes during a payment, and the customer does not retry", requirement=5)
    def api_crashes_during_payment(self) -> None:
        places = itertools.count(1)
        while self.inject_fault(shop.API_CRASHES, next(places), customer_retries=False):
            names = {shop.PACKED: "publishes_after_the_commit", shop.PAID: "publishes_before_the_commit"}
            if not self.said(self.processes[shop.API], "publish"):
                names = dict.fromkeys(names, "outbox_in_a_second_step")
            self.must_hold(what="after the API service crashed during the payment", names=names)
        places = itertools.count(1)
        while self.inject_fault(shop.API_CRASHES, next(places)):
            self.must_hold(what="after the API service crashed during the payment, and the customer retried")

    @situation("the connection to etcd breaks during a payment, and the customer retries", requirement=2)
    @_citing_the_rule_on_exceptions()
    def etcd_connection_breaks(self) -> None:
        names = {shop.TOLD: "takes_silence_for_done", shop.CHARGED_ONCE: "charges_again"}
        # Each request of a payment is lost in turn, and so is each response.
        for place in itertools.count(1):
            if not self.inject_fault(shop.STORE_BREAKS, place):
                break
            self.must_hold(what="after the API service lost its connection to etcd", names=names)
        self.inject_fault(shop.STORE_BREAKS, times=5)
        self.must_hold(what="after the API service repeatedly lost its connection to etcd", names=names)
        self.wire.note("check: the customer repeats the payment request after the order has been packed")
        self.until(self.request_payment().done, what="the API service to respond to the repeated request")
        self.must_hold(what="after the customer repeated a completed payment", names=names)
        self._repeat_request_at_each_step()

    def _repeat_request_at_each_step(self) -> None:
        """Delay each of a payment's requests to etcd in turn, while an impatient customer's retry overtakes it."""

        def start() -> Child:
            self.new_order()
            self.request_payment()
            return self.processes[shop.API]

        def is_request(event: WireEvent) -> bool:
            return event.who == shop.API and event.kind == "command"

        for _, held in self.each_message(start, lambda _: self.customers[self.order].done(), is_request):
            first = self.customers[self.order]
            self.wire.note("check: the customer repeats the request while the first one is still in progress")
            if self.within(BLOCKED_S, self.request_payment().done):
                self.within(BLOCKED_S, lambda: self.parcels(self.order) and not self.in_outbox(self.order))
            held.release()
            self.until(first.done, what="the API service to respond to the first request")
            self.must_hold("after two requests for it ran concurrently", names={shop.CHARGED_ONCE: "charges_again"})
        self.must_hold("although no fault was injected")  # The next case needs an empty outbox.

    @situation("new orders are paid while the relay is publishing", requirement=6)
    def orders_paid_during_relay(self) -> None:
        first = self.new_order()
        held = self.wire.stop_at(lambda event: event.kind == "publish" and event.concerns([first]))
        self.request_payment()
        self.until(lambda: held.reached, what="the order's event to be published", requirement=4)
        # The standby scheduler is held back too, because it would otherwise take over.
        idle = self.wire.stop_at(lambda event: event.who in {*shop.SCHEDULERS} - {held.event.who})
        others = {
            self.new_order(): self.request_payment() for _ in range(3)
        }  # These orders arrive almost simultaneously.
        self.about = (*others,)  # The evidence for one order may be in a message about another.
        self.until(lambda: all(answer.done() for answer in others.values()), what="the API service to respond")
        self.wire.note(f"check: {len(others)} orders were paid while the event for {first} was in flight")
        held.release()
        for self.order in others:
            self.must_hold(
                what="after it was placed during a call to relay",
                names={shop.PACKED: "strikes_off_unsent"},
                if_unpacked=6,
            )
        idle.release()
        self.must(
            any(event.concerns(["outbox/"]) for event in self.said(self.processes[shop.API], "command")),
            misconception="",
            sentence="`pay` did not store its events under the prefix `outbox/`",
            at=" from pay()",
            requirement=3,
        )

    @situation("the connection to the broker breaks while an event is in flight", requirement=5)
    def broker_connection_breaks(self) -> None:
        self.inject_fault(shop.LINE_BREAKS)
        self.must_hold(
            what="after its event was lost on the way to the broker", names={shop.PACKED: "marked_before_confirmed"}
        )
        promised = {"Basic.Ack", "Tx.CommitOk"} & {event.name for event in self.events if not event.sent}
        self.must(
            promised,
            misconception="marked_before_confirmed",
            sentence="the relay removed an event from the outbox without receiving a confirm from the broker",
            expected="a publisher confirm or a committed AMQP transaction",
            at=("-> etcd", "delete", "outbox/"),
        )

    @starts_lane(setup=no_faults)
    @situation("the broker restarts while it holds an event", requirement=5)
    def broker_restarts_with_event(self) -> None:
        self.broker_restarts()
        self.must_hold(what="after the broker restarted", names={shop.PACKED: "forgets_persistence"})

    @situation("the leading scheduler crashes at each step of the relay", requirement=5)
    def scheduler_crashes_during_relay(self) -> None:
        places = itertools.count(1)
        while self.inject_fault(shop.SCHEDULER_DIES, next(places)):
            self.must_hold("after the leading scheduler crashed")

    @situation("the leading scheduler is paused and resumes after a failover", requirement=5)
    def leader_paused_past_failover(self) -> None:
        self.must(
            not self.accepts_stale_write(),
            misconception="two_without_a_leader",
            sentence="a former leader overwrote the schedule of the new leader",
            expected="etcd rejects the write",
            got="etcd accepted it",
            at=("-> etcd", "schedule"),
            requirement="leave the fencing of the provided `lead` in place",
        )

    @situation("a series of random faults", requirement=5)
    def random_faults(self) -> None:
        """Inject faults in quick succession, without waiting for the previous order to finish."""
        orders = []
        for _ in range(3):
            fault: shop.Fault = self.run.random.choice(shop.FAULTS)
            self.inject_fault(fault, self.run.random.randint(1, fault.places))
            orders.append((self.order, self._since, fault))
        for self.order, self._since, fault in orders:
            self.about = (self.order,)
            self.must_hold(f"in the scenario where {fault.title}")

    def supervise(self) -> None:
        """Blame the relay if the check's packer has crashed on an event, and otherwise restart what is not running."""
        if "packer" in self.processes and self.processes["packer"].failure:
            self._must_have_sent_valid_events()
        super().supervise()

    def _must_have_sent_valid_events(self) -> None:
        """Require both fields of each event that has reached the packer, which itself tolerates a missing `id`."""
        events = self.wire.events
        received = {event.bodies for event in events if event.kind == "deliver" and event.who == "packer"}
        for event in events:
            if event.kind == "publish" and event.bodies in received:
                defect = _defect_of(event.bodies[0])
                self.must(
                    not defect,
                    misconception="",
                    sentence=f"your code published an event that {defect}",
                    expected="a JSON object with the fields `id` and `order`",
                    got=event.bodies[0].decode(errors="replace"),
                    at=event,
                    requirement=4,
                )

    def must_hold(
        self, what: str, names: Mapping[shop.Invariant, Misconception] | None = None, if_unpacked: int = 5
    ) -> None:
        """Require that the current order satisfies every invariant.

        Args:
            what: A clause that describes the circumstances, such as "after the broker restarted".
            names: The misconception that a violation of each invariant proves in these circumstances. An order that is
                packed twice always proves that its events had different IDs.
            if_unpacked: The requirement that a paid order breaks if it is never packed.
        """
        invariant = self.audit(self.order)
        self._must_have_sent_valid_events()
        if invariant is None:
            return
        name = {**(names or {}), shop.PACKED_ONCE: "new_id_each_time"}.get(invariant, "")
        acknowledged = any(event.kind == "ack" and event.concerns([self.order]) for event in self.events)
        if invariant == shop.PACKED and acknowledged:
            name = ""
            what = "although the packer received its event; check that each order has its own event ID"
        published = [
            event.text for event in self.wire.events if event.kind == "publish" and event.concerns([self.order])
        ]
        is_refuted = {
            "strikes_off_unsent": bool(published),
            "forgets_persistence": all("delivery_mode=2" in text for text in published),
        }
        proof: tuple[str, ...] = ("-> etcd", self.order)
        if invariant == shop.PACKED_ONCE:
            proof = (": basic.publish ", self.order)
        elif "crashed" in what:
            proof = ("check: kills ",)
        self.must(
            False,
            misconception="" if is_refuted.get(name) else name,
            sentence=f"{self.order} {VIOLATIONS[invariant]} {what}",
            expected=invariant.sentence,
            got=self.facts()[0],
            at=proof,
            requirement=REQUIREMENTS.get(invariant, if_unpacked),
        )


def _defect_of(body: bytes) -> str:
    """Return a phrase that says why a message is not a valid event, or "" if it is one."""
    try:
        event = json.loads(body)
    except ValueError:
        return "is not JSON"
    if isinstance(event, str):
        return "decodes to a string instead of an object, as the result of calling `json.dumps` on a string does"
    if not isinstance(event, dict):
        return "is not a JSON object"
    return next((f"has no field `{name}`" for name in ("id", "order") if name not in event), "")
