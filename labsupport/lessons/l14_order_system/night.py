"""One night of the order system, for the notebook: what broke, how each order ended, and which lesson has the cure."""

from __future__ import annotations

import contextlib
import dataclasses
import threading
import time
from collections.abc import Callable
from html import escape
from typing import Any

from labsupport.checks.answer import Answer, ChildEnded
from labsupport.checks.run import Decided, Run
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.lessons.l14_order_system.shop import FAULTS, FENCED, RULES, Fault, Invariant, Shop, spoken
from labsupport.services import Etcd, RabbitMQ
from labsupport.view.cards import Card, Table
from labsupport.view.looks import BLUE, GREY, ORANGE

LEFT, WIDE, RIGHT, ROW = 92, 350, 212, 34  # pixels: for the orders' names, the night, its end, and of a row


@dataclasses.dataclass
class Fate:
    """What became of an order; times are in seconds since the night began.

    Args:
        order: its name; "" where a fault was about none.
        what: happened to it.
        struck_s: when.
        packed_s: when parcels were made.
        end: how it ended.
        broken: the rule that it broke.
    """

    order: str
    what: str
    struck_s: float
    packed_s: list[float] = dataclasses.field(default_factory=list)
    end: str = ""
    broken: Invariant | None = None


class Night(Card):
    """What happened to each order, and which rules were kept.

    Attributes:
        fates: of the orders, in the order in which they were paid.
        broken: how often each rule was broken, by the rule's sentence.
        waited_s: how long a customer waited whose payment came when the store had lost its leader.
    """

    def __init__(self, fates: list[Fate], waited_s: float) -> None:
        self.fates, self.waited_s = fates, waited_s
        self.broken = {rule.sentence: sum(fate.broken == rule for fate in fates) for rule in RULES}

    def html(self) -> str:
        rules = Table("", ("", "rule", "the lesson that has the cure"), self._rules()).html()
        caption = f"<b>The night</b>, {self._last_s:.0f} seconds. A cross is a fault, a box is a parcel."
        return f"<p>{caption}</p>{self._picture()}{rules}"

    def text(self) -> str:
        rows = [
            (f"{fate.struck_s:.1f}", fate.order, fate.what, f"{'✗' if fate.broken else '✓'} {fate.end}")
            for fate in self.fates
        ]
        night = Table("The night", ("second", "order", "what happened", "in the end"), rows)
        return f"{night.text()}\n\n{Table('The rules', ('', 'rule', 'cure'), self._rules()).text()}"

    @property
    def _last_s(self) -> float:
        return max(moment for fate in self.fates for moment in (fate.struck_s, *fate.packed_s))

    def _rules(self) -> list[tuple[str, str, str]]:
        return [
            (
                f"✗ {count} ×" if (count := self.broken[rule.sentence]) else "✓ kept",
                rule.sentence,
                rule.cure * bool(count),
            )
            for rule in RULES
        ]

    def _picture(self) -> str:
        """A row for each order: a cross where the fault struck, a box for each parcel, and how it ended."""
        last, height, parts = self._last_s + 0.5, ROW * len(self.fates) + 6, []
        for row, fate in enumerate(self.fates):
            y, x = ROW * row + 24, LEFT + WIDE * fate.struck_s / last
            ends = [LEFT + WIDE * moment / last for moment in fate.packed_s]
            colour, sign = (ORANGE, "✗") if fate.broken else (BLUE, "✓")
            cure = f"see {fate.broken.cure}" if fate.broken else ""
            parts += [
                f'<text x="4" y="{y + 4}" fill="currentColor">{escape(fate.order)}</text>',
                f'<text x="{LEFT}" y="{y - 9}" fill="currentColor" font-size="11">{escape(fate.what)}</text>',
                f'<path d="M{LEFT} {y}H{LEFT + WIDE}" stroke="{GREY}" stroke-opacity=".4"/>',
                f'<path d="M{x:.0f} {y}H{max([x, *ends]):.0f}" stroke="{colour}" stroke-width="3"/>',
                *(f'<path d="M{end - 5:.0f} {y - 5}h10v10h-10z" stroke="{BLUE}" stroke-width="2.5"/>' for end in ends),
                f'<path d="M{x - 5:.0f} {y - 5}l10 10m0-10l-10 10" stroke="{ORANGE}" stroke-width="2.5"/>',
                f'<text x="{LEFT + WIDE + 12}" y="{y - 1}" fill="currentColor">{sign} {escape(fate.end)}</text>',
                f'<text x="{LEFT + WIDE + 12}" y="{y + 12}" fill="currentColor" font-size="11">{escape(cure)}</text>',
            ]
        told = "; ".join(f"{fate.order} {fate.what}: {fate.end}" for fate in self.fates)
        wide = LEFT + WIDE + RIGHT
        return (
            f'<svg viewBox="0 0 {wide} {height}" width="{wide}" style="max-width:100%" role="img" '
            f'aria-label="{escape(told)}" font-family="system-ui,sans-serif" font-size="12.5" fill="none">'
            f"{''.join(parts)}</svg>"
        )


def night(
    store: Etcd,
    broker: RabbitMQ,
    pay: Callable[..., Any],
    relay: Callable[..., Any],
    lead: Callable[..., Any],
    *,
    seed: int,
    faults: tuple[Fault, ...] = FAULTS,
    orders: int = 6,
) -> Night:
    """Run the order system on these services for some orders, each with a fault that is drawn from the seed.

    Args:
        store: three nodes; the leader of them is killed after these orders.
        broker: has to run.
        pay, relay, lead: see `pieces`.
        seed: of the faults.
        faults: those that may strike.
        orders: how many.

    Raises:
        LearnerError: one of the functions has raised what no outage explains, or an order never comes to an end.
    """
    exercise = catalogue.find("14.1")
    answer = Answer.of(exercise.takes, (pay, relay, lead))
    lend = lambda kind: contextlib.nullcontext(store if kind is Etcd else broker)  # noqa: E731
    run = Run(exercise, seed, False, threading.Event(), lend)
    try:
        with Shop(answer, run) as shop:
            shop.begin()
            shop.until(lambda: shop.leader()[1], "a leader")
            return _through(shop, run, store, faults, orders)
    except (ChildEnded, Decided) as end:
        failure = end.child.failure if isinstance(end, ChildEnded) else None
        cause = "\n".join(failure.lines) if failure else f"it came as far as this: {end}"
        raise LearnerError("The night is over early.", cause=cause, do='run `check("14.1", …)` first') from None
    finally:
        answer.close()


def _tell(words: str) -> None:
    """Say how far the night is, at once: it lasts for half a minute."""
    print(words, end="", flush=True)


def _through(shop: Shop, run: Run, store: Etcd, faults: tuple[Fault, ...], orders: int) -> Night:
    began, fates = time.monotonic(), []
    for number in range(orders):  # every other customer asks again
        _tell(f"order {number + 1} of {orders} · ")
        fault = run.random.choice(faults)
        event = shop.strikes(fault, run.random.randint(1, fault.places), asks_again=number % 2 == 1)
        what = f"{fault.title}; {spoken(event)} is lost" if event else "nothing happens to it"
        fates.append(Fate(shop.order, what, time.monotonic() - began))
    _tell("the store's leader is killed · ")
    while (victim := store.leader()).url == shop.store:  # it was elected tonight, and the shop knows no other node
        victim.restart()
    at = time.monotonic()
    victim.kill()
    try:
        shop.new_order()
        shop.until(shop.pays().done, "a payment")
        waited_s = time.monotonic() - at
    finally:
        victim.restart()  # the next night needs it, also when somebody stops this one
    what = "the store's leader is killed; then the customer pays"
    fates.append(Fate(shop.order, what, at - began))
    for fate in fates:
        fate.broken = shop.broken(fate.order)
        fate.end = f"charged {shop.charges(fate.order)} ×, packed {shop.parcels(fate.order)} ×"
        fate.packed_s = [moment - began for moment in shop.packed_at(fate.order)]
    asleep = Fate("", "a leader sleeps, and wakes up when there is another one", time.monotonic() - began)
    _tell("a leader sleeps\n")
    asleep.broken = FENCED if shop.sleeps() else None
    asleep.end = "it overwrites the schedule" if asleep.broken else "its schedule is refused"
    return Night([*fates, asleep], waited_s)
