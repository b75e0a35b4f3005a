"""Run the order system with injected faults, and report each order's outcome and the violated invariants."""

from __future__ import annotations

import contextlib
import dataclasses
import threading
import time
from collections.abc import Callable, Sequence
from html import escape
from typing import Any, SupportsIndex

from labsupport.checks.answer import Answer
from labsupport.checks.run import Decided, Run
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.lessons.l14_order_system.shop import FAULTS, FENCED, INVARIANTS, Fault, Invariant, Shop, describe
from labsupport.observe.child import ChildEnded
from labsupport.services import Etcd, RabbitMQ
from labsupport.view.cards import Card, Table
from labsupport.view.looks import BLUE, GREY, ORANGE, with_notice_if_untrusted

# These are the dimensions of the timeline, in pixels.
ORDER_WIDTH = 92
TIMELINE_WIDTH = 470
RESULT_WIDTH = 230
ROW_HEIGHT = 36

MIN_ETCD_NODES = 3  # The run kills etcd's leader, and the remaining nodes must be a majority.


@dataclasses.dataclass
class OrderOutcome:
    """What happened to one order. Times are in seconds since the start of the run.

    Args:
        order: The order ID, or "" for a fault that does not involve an order.
        fault: A description of the injected fault.
        fault_at_s: When the fault was injected.
        packed_at_s: When each parcel was packed.
        result: A description of the final state.
        violated: The invariant that was violated, if any.
    """

    order: str
    fault: str
    fault_at_s: float
    packed_at_s: list[float] = dataclasses.field(default_factory=list)
    result: str = ""
    violated: Invariant | None = None


class FaultReport(Card):
    """The result of a fault-injection run.

    Attributes:
        outcomes: One entry for each injected fault, in chronological order.
        violations: Maps the sentence of each invariant to the number of times it was violated.
        waited_s: How long the payment took that was made after etcd's leader had been killed.
    """

    def __init__(self, outcomes: list[OrderOutcome], waited_s: float) -> None:
        self.outcomes = outcomes
        self.waited_s = waited_s
        self.violations = {
            invariant.sentence: sum(outcome.violated == invariant for outcome in outcomes) for invariant in INVARIANTS
        }

    def html(self) -> str:
        legend = "A cross marks a fault, and a square marks a packed parcel."
        caption = f"<b>Fault-injection run</b> ({self._duration_s:.0f} seconds). {legend}"
        return f"<p>{caption}</p>{self._timeline()}{self._audit().html()}"

    def text(self) -> str:
        rows = [
            (f"{one.fault_at_s:.1f} s", one.order, one.fault, f"{'✗' if one.violated else '✓'} {one.result}")
            for one in self.outcomes
        ]
        run = Table("Fault-injection run", ("time", "order", "fault", "result"), rows)
        return f"{run.text()}\n\n{self._audit().text()}"

    @property
    def _duration_s(self) -> float:
        return max(at_s for outcome in self.outcomes for at_s in (outcome.fault_at_s, *outcome.packed_at_s))

    def _audit(self) -> Table:
        rows = []
        for invariant in INVARIANTS:
            count = self.violations[invariant.sentence]
            if count:
                rows.append((f"✗ violated ({count})", invariant.sentence, invariant.cure))
            else:
                rows.append(("✓ holds", invariant.sentence, ""))
        return Table("Audit", ("status", "invariant", "remedy"), rows)

    def _timeline(self) -> str:
        """Return an SVG image with one row for each outcome."""
        rows = "".join(self._timeline_row(index, outcome) for index, outcome in enumerate(self.outcomes))
        description = "; ".join(f"{one.order} {one.fault}: {one.result}" for one in self.outcomes)
        width = ORDER_WIDTH + TIMELINE_WIDTH + RESULT_WIDTH
        height = ROW_HEIGHT * len(self.outcomes) + 6
        return (
            f'<svg viewBox="0 0 {width} {height}" width="{width}" style="max-width:100%" role="img" '
            f'aria-label="{escape(description)}" font-family="system-ui,sans-serif" font-size="12.5" fill="none">'
            f"{with_notice_if_untrusted(rows, font_size=12.5)}</svg>"
        )

    def _timeline_row(self, index: int, outcome: OrderOutcome) -> str:
        pixels_per_s = TIMELINE_WIDTH / (self._duration_s + 0.5)
        y = ROW_HEIGHT * index + 24
        fault_x = ORDER_WIDTH + pixels_per_s * outcome.fault_at_s
        parcel_xs = [ORDER_WIDTH + pixels_per_s * at_s for at_s in outcome.packed_at_s]
        result_x = ORDER_WIDTH + TIMELINE_WIDTH + 12
        color, sign = (ORANGE, "✗") if outcome.violated else (BLUE, "✓")
        remedy = f"see {outcome.violated.cure}" if outcome.violated else ""
        shapes = [
            f'<text x="4" y="{y + 4}" fill="currentColor">{escape(outcome.order)}</text>',
            f'<text x="{ORDER_WIDTH}" y="{y - 9}" fill="currentColor" font-size="11">{escape(outcome.fault)}</text>',
            f'<path d="M{ORDER_WIDTH} {y}h{TIMELINE_WIDTH}" stroke="{GREY}" stroke-opacity=".4"/>',
            f'<path d="M{fault_x:.0f} {y}H{max([fault_x, *parcel_xs]):.0f}" stroke="{color}" stroke-width="3"/>',
            *(f'<path d="M{x - 5:.0f} {y - 5}h10v10h-10z" stroke="{BLUE}" stroke-width="2.5"/>' for x in parcel_xs),
            f'<path d="M{fault_x - 5:.0f} {y - 5}l10 10m0-10l-10 10" stroke="{ORANGE}" stroke-width="2.5"/>',
            f'<text x="{result_x}" y="{y - 1}" fill="currentColor">{sign} {escape(outcome.result)}</text>',
            f'<text x="{result_x}" y="{y + 12}" fill="currentColor" font-size="11">{escape(remedy)}</text>',
        ]
        return "".join(shapes)


def run_with_faults(
    store: Etcd,
    broker: RabbitMQ,
    pay: Callable[..., Any],
    relay: Callable[..., Any],
    lead: Callable[..., Any],
    *,
    seed: int,
    faults: tuple[Fault, ...] = FAULTS,
    orders: int = 6,
) -> FaultReport:
    """Run the order system, inject one random fault into each order, and audit the result.

    After those orders, the run kills etcd's leader before one more payment, and then pauses the leading scheduler.

    Args:
        store: A running etcd cluster with three nodes.
        broker: A running RabbitMQ broker.
        pay: The function ``pay(store, broker, order)``, which the API service calls for each payment request. It
            receives the addresses of etcd and RabbitMQ, and the order's ID.
        relay: The function ``relay(store, broker)``, which the leading scheduler calls repeatedly.
        lead: The function ``lead(store, me, work)``, with which each scheduler campaigns, such as `pieces.lead`.
        seed: The seed from which the faults are chosen.
        faults: The faults to choose from.
        orders: The number of orders that get a random fault.

    Returns:
        A report that a notebook displays as a timeline and an audit table. Its attribute `violations` maps the
        description of each invariant to the number of times that it was violated.

    Raises:
        LearnerError: An argument is invalid, a function raised an exception other than a connection error, or an order
            never finished.
        ServiceError: etcd or RabbitMQ is not running.

    In this example, `pay` charges the customer but never publishes an event, so the audit finds paid orders without a
    parcel.

    >>> from labsupport import Etcd, RabbitMQ
    >>> from labsupport.lessons.l14_order_system.fault_injection import run_with_faults
    >>> from labsupport.lessons.l14_order_system.pieces import lead, write_new
    >>> from labsupport.lessons.l14_order_system.shop import API_CRASHES
    >>> def pay(store, broker, order):
    ...     write_new(store, {f"orders/{order}": "paid"})
    >>> def relay(store, broker):
    ...     pass
    >>> etcd_cluster = Etcd(nodes=3).start(external=False)
    >>> rabbitmq = RabbitMQ().start(external=False)
    >>> report = run_with_faults(etcd_cluster, rabbitmq, pay, relay, lead, seed=1, faults=(API_CRASHES,), orders=1)
    order 1 of 1 · killing etcd's leader · pausing the leading scheduler
    >>> [invariant for invariant, count in report.violations.items() if count]
    ['every paid order is packed']
    >>> rabbitmq.stop()
    >>> etcd_cluster.stop()
    """
    _check_functions(pay=pay, relay=relay, lead=lead)
    _check_faults(faults, orders)
    _check_services(store, broker)
    store.recover()  # An interrupted run may have left a server down.
    broker.recover()
    exercise = catalogue.find("14.1")
    answer = Answer.of(exercise.takes, (pay, relay, lead))

    def lend(kind: type) -> contextlib.AbstractContextManager[Any]:
        return contextlib.nullcontext(store if kind is Etcd else broker)

    run = Run(exercise, seed, threading.Event(), lend)
    try:
        with Shop(answer, run) as shop:
            shop.begin()
            shop.until(lambda: shop.leader()[1], "a scheduler to be elected")
            return _inject_and_audit(shop, run, store, faults, orders)
    except (ChildEnded, Decided) as end:
        failure = end.child.failure if isinstance(end, ChildEnded) else None
        cause = "\n".join(failure.lines) if failure else str(end)
        advice = 'run `check("14.1", pay, relay, lead)` for a detailed diagnosis'
        raise LearnerError("The fault-injection run could not finish.", cause=cause, do=advice) from None
    finally:
        answer.close()


def _check_functions(**functions: Any) -> None:
    for name, function in functions.items():
        if not callable(function):
            raise LearnerError(
                f"The argument `{name}` must be a function, but its type is {type(function).__name__}.",
                cause="the function was called instead of being passed, or its name was assigned another value",
                do="pass the function's name without parentheses",
            )


def _check_faults(faults: Any, orders: Any) -> None:
    if not isinstance(orders, SupportsIndex):
        raise LearnerError(f"The number of orders must be an integer, but it is {orders!r}.", do="write orders=6")
    if int(orders) <= 0:
        return  # Without orders, no fault is chosen.
    if not (isinstance(faults, Sequence) and faults and all(isinstance(fault, Fault) for fault in faults)):
        raise LearnerError(
            f"The argument `faults` must be a tuple of one or more faults, but it is {faults!r}.",
            do="write faults=(API_CRASHES,) with the trailing comma, or omit the argument to use all faults",
        )


def _check_services(store: Any, broker: Any) -> None:
    for name, service, kind in (("store", store, Etcd), ("broker", broker, RabbitMQ)):
        if not isinstance(service, kind):
            raise LearnerError(
                f"The argument `{name}` must be a running {kind.__name__}, but its type is {type(service).__name__}.",
                cause="a URL was passed instead of the service, or the first two arguments are swapped",
                do="write run_with_faults(etcd_cluster, rabbitmq, pay, relay, lead, seed=1)",
            )
    if store.size < MIN_ETCD_NODES:
        raise LearnerError(
            f"The run needs an etcd cluster of three nodes, but this one has only {store.size}.",
            cause="the run kills etcd's leader, and the remaining nodes must be a majority",
            do="start it as Etcd(nodes=3).start(external=False)",
        )
    store._must_run()
    broker._must_run()


def _show_progress(text: str) -> None:
    print(text, end="", flush=True)


def _inject_and_audit(shop: Shop, run: Run, store: Etcd, faults: tuple[Fault, ...], orders: int) -> FaultReport:
    start = time.monotonic()
    outcomes = []
    for number in range(orders):
        _show_progress(f"order {number + 1} of {orders} · ")
        fault = run.random.choice(faults)
        customer_retries = number % 2 == 1
        event = shop.inject_fault(fault, run.random.randint(1, fault.places), customer_retries=customer_retries)
        description = f"{fault.title}; {describe(event)} is lost" if event else "no fault was triggered"
        outcomes.append(OrderOutcome(shop.order, description, time.monotonic() - start))

    _show_progress("killing etcd's leader · ")
    # The shop is connected to a single etcd node, so leadership has to move elsewhere before the leader is killed.
    while (victim := store.leader()).url == shop.store:
        victim.restart()
    killed_at = time.monotonic()
    victim.kill()
    try:
        shop.new_order()
        shop.until(shop.request_payment().done, "the payment to complete")
        waited_s = time.monotonic() - killed_at
    finally:
        victim.restart()  # The next run needs all three nodes, even if this one is interrupted.
    outcomes.append(OrderOutcome(shop.order, "etcd's leader is killed before the payment", killed_at - start))

    for outcome in outcomes:
        outcome.violated = shop.audit(outcome.order)
        outcome.result = f"charges: {shop.charges(outcome.order)}, parcels: {shop.parcels(outcome.order)}"
        outcome.packed_at_s = [packed_at - start for packed_at in shop.packed_at(outcome.order)]

    _show_progress("pausing the leading scheduler\n")
    pause = OrderOutcome("", "the leading scheduler is paused and resumes after a failover", time.monotonic() - start)
    pause.violated = FENCED if shop.accepts_stale_write() else None
    pause.result = "its write was accepted" if pause.violated else "its write was rejected"
    return FaultReport([*outcomes, pause], waited_s)
