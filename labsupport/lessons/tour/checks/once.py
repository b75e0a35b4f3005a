"""Check task T.7 with orders that several workers save, and with a crash and a race at each command.

The learner chooses the keys and their types, so the check searches all of Redis for each card's text. A design may
store a card in several places. A repeated order must not add to the number that one undisturbed call leaves. A design
may also store equal texts once, and point to them. Faults must then leave exactly what undisturbed calls leave.
"""

from __future__ import annotations

import ast
import contextlib
import functools
from collections import Counter
from typing import Any

import redis

from labsupport.checks.ledger import HANDSHAKE, NO_EXPIRY, preload_client
from labsupport.checks.run import situation
from labsupport.checks.stage import SERVERS_S
from labsupport.lessons.tour.cards import items_of
from labsupport.lessons.tour.checks.store import StoreStage, connect
from labsupport.observe.child import Child, ChildEnded
from labsupport.observe.child.returned import quote

CARD = "Hello, Ada"
OTHER_CARD = "Hello, Grace"
FIRST = {"order-1": CARD}
SECOND = {"order-2": OTHER_CARD}
RETRY_TIMEOUT_S = 10.0
HARMLESS_STALL_S = 0.5


def preload() -> None:
    preload_client()


def save(given: Any, tell: Any, url: str, orders: dict[str, str]) -> None:
    store = connect(url)
    for order_id, card in orders.items():
        given.save_card(store, order_id, card)


def count(given: Any, tell: Any, url: str) -> str:
    return quote(given.count_cards(connect(url)))


def in_words(contents: list[str]) -> str:
    """Return the result of `Counting.contents` as a card shows it."""

    def readable(item: object) -> str:
        if isinstance(item, tuple):
            return " = ".join(map(readable, item))
        return repr(item.decode(errors="backslashreplace") if isinstance(item, bytes) else item)

    try:
        pairs = list(map(ast.literal_eval, contents))
    except ValueError:  # An infinite score has no literal.
        return ", ".join(contents)
    return "; ".join(f"the key {readable(key)} holds {readable(item)}" for key, item in pairs) or "no keys"


class Counting(StoreStage):
    """The test cases of task T.7."""

    passed = "each order kept its card and counted once, despite duplicates, crashes and races"

    def begin(self) -> None:
        super().begin()
        # A value such as a pickle is not valid text, so this client does not decode.
        self.raw_store: Any = self.keep_open(redis.Redis.from_url(self.url, socket_timeout=SERVERS_S))
        self.shares_texts = False
        self.undisturbed: list[tuple[dict[str, str], list[str]]] = []

    @situation("one order is saved", requirement=1)
    def one_order(self) -> None:
        self.save("worker 1", FIRST).result()
        self.usual_copies = self.copies(CARD)
        self.require_orders(FIRST, "a worker called save_card for order-1")

    @situation("several customers named Ada place an order", requirement=1)
    def different_orders(self) -> None:
        numbers = [12, *range(1, self.run.random.randint(3, 5))]  # The IDs are out of order, and one contains another.
        orders = {f"order-{number}": CARD for number in numbers}
        self.save("worker 1", orders).result()
        if self.copies(CARD) < len(orders) and self.count() == repr(len(orders)):
            self.shares_texts = self.points_to_texts()
            if self.shares_texts:
                self.undisturbed = [(one, self.save_afresh(one)) for one in (FIRST, FIRST | SECOND, SECOND | FIRST)]
            self.save_afresh(orders)
        self.require_orders(orders, f"save_card got {len(orders)} different orders, each with the text {CARD!r}")

    @situation("there are no orders yet", requirement=1)
    def no_orders(self) -> None:
        self.require_orders({}, "nothing was saved")

    @situation("another worker saves the same order", requirement=2)
    def repeated_order(self) -> None:
        self.save("worker 1", FIRST | SECOND).result()
        self.save("worker 2", FIRST).result()
        history = "one worker saved order-1 and order-2, and another saved order-1 again"
        self.require_orders(FIRST | SECOND, history, is_repeated=True)

    @situation("a worker crashes while it saves an order", requirement=3)
    def crash(self) -> None:
        for worker, held in self.each_command("worker 1", functools.partial(self.save, "worker 1", FIRST)):
            self.kill(worker, held, why="its command never reaches Redis")
            diagnosis = "counts_in_two_steps" if self.store.dbsize() else ""
            leases = self.expiring_keys()
            successor = self.save("worker 2", FIRST)
            if not self.let_run(successor) and leases:
                self.wire.show("check: lets the crashed worker's lock expire")
                self.store.delete(*leases)
            successor.result(RETRY_TIMEOUT_S, what="another worker to save the crashed worker's order")
            self.require_orders(FIRST, "a worker crashed while saving order-1, and another saved it again", diagnosis)

    @situation("two workers save the same order at the same moment", requirement=2)
    def race(self) -> None:
        self.require_race(FIRST, "two workers saved order-1 at the same moment")

    @situation("two workers save different orders at the same moment", requirement=1)
    def race_of_two_orders(self) -> None:
        self.require_race(SECOND, "two workers saved order-1 and order-2 at the same moment")
        self.run.remark = self.remark()  # The last repetition has saved order-1 alone.

    def save(self, who: str, orders: dict[str, str]) -> Child:
        return self.launch(who, save, url=self.wire.relay(self.url, who), orders=orders)

    def count(self) -> str:
        return self.launch("reporter", count, url=self.wire.relay(self.url, "reporter")).result()

    def contents(self) -> list[str]:
        store = self.raw_store
        return sorted(repr((key, item)) for key in store.keys("*") for item in items_of(store, key))

    def save_afresh(self, orders: dict[str, str]) -> list[str]:
        """Save orders in an empty Redis, and return its contents."""
        self.empty()
        self.save("worker 1", orders).result()
        return self.contents()

    def points_to_texts(self) -> bool:
        """Return whether Redis records which order has which text: its contents change only if two orders swap them."""
        orders = {f"order-{number}": card for number, card in enumerate([CARD, OTHER_CARD] * 3, 1)}
        swapped = orders | {"order-3": OTHER_CARD, "order-4": CARD}  # Neither is the first or last use of its text.
        contents = self.save_afresh(orders)
        return contents != self.save_afresh(swapped) and contents == self.save_afresh(orders)

    def copies(self, card: str) -> int:
        """Return how often Redis holds a card's text. As part of a key, it counts for each of that key's items."""
        return sum(item.count(card) for item in self.contents())

    def expiring_keys(self) -> list[bytes]:
        return [key for key in self.raw_store.keys("*") if self.store.ttl(key) > NO_EXPIRY]

    def remark(self) -> str:
        """Return what is unwise about a design that has just saved one order, or ""."""
        if self.expiring_keys():
            return "But one of your keys has an expiry time, after which Redis deletes it."
        self.store.set("leader", "Ann")
        with contextlib.suppress(ChildEnded):
            if self.count() == "1":
                return ""
        return "But your count depends on every key in Redis, so the reporters' lease would spoil it in the shop."

    def require_race(self, order: dict[str, str], history: str) -> None:
        """Let a second worker save `order` before each of the first worker's commands in turn."""
        for worker, held in self.each_command("worker 1", functools.partial(self.save, "worker 1", FIRST)):
            is_midway = any(event.kind == "reply" and event.name not in HANDSHAKE for event in self.events)
            excuse = self.excusing_stalls(HARMLESS_STALL_S, self.store.ping)  # A stall can outlast a worker's lock.
            with excuse if self.expiring_keys() else contextlib.nullcontext():
                rival = self.save("worker 2", order)
                self.let_run(rival)
                held.release()
                worker.result()
                rival.result()
                self.require_orders(FIRST | order, history, "races_between_commands" if is_midway else "")

    def require_orders(
        self, orders: dict[str, str], history: str, diagnosis: str = "", is_repeated: bool = False
    ) -> None:
        got = self.count()
        self.must(
            got == repr(len(orders)),
            misconception=diagnosis,
            sentence=f"{history}, but count_cards returned {got}",
            expected=len(orders),
            got=got,
        )
        for card, wanted in Counter(orders.values()).items():
            copies = self.copies(card)
            is_under_id = is_repeated and any(card in item and "order-1" in item for item in self.contents())
            holds = f"holds the card {card!r} {'only once' if copies == 1 else f'{copies} times'}"
            if is_repeated and copies > wanted:
                holds += ", so save_card is not idempotent"
            self.must(
                (1 if self.shares_texts else wanted) <= copies <= wanted * self.usual_copies,
                misconception=diagnosis
                or {"stores_the_card_again": copies > wanted and is_repeated and not is_under_id},
                sentence=f"{history}, but Redis {holds if copies else f'does not hold the card {card!r}'}",
            )
        if allowed := [contents for saved, contents in self.undisturbed if saved == orders]:
            contents = self.contents()
            self.must(
                contents in allowed,
                misconception=diagnosis,
                sentence=f"{history}, but Redis holds other data than after one undisturbed call for each order",
                expected=in_words(allowed[0]),
                got=in_words(contents),
            )
