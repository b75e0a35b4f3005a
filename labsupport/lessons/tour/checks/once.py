"""Check task T.7 with orders that several workers save, and with a crash before each command."""

from __future__ import annotations

from typing import Any

from labsupport.checks.run import situation
from labsupport.lessons.tour.checks.store import StoreStage, connect
from labsupport.observe.child import Child

CARD = "Hello, Ada"


def save(given: Any, tell: Any, url: str, order_ids: list[str]) -> None:
    store = connect(url)
    for order_id in order_ids:
        given.save_card(store, order_id, CARD)


def count(given: Any, tell: Any, url: str) -> str:
    return repr(given.count_cards(connect(url)))


class Counting(StoreStage):
    """The test cases of task T.7."""

    passed = "each order counted once, despite duplicates and a crash"

    @situation("several customers named Ada place an order", requirement=1)
    def different_orders(self) -> None:
        orders = self.run.random.randint(3, 5)
        self.save("worker 1", *(f"order-{number + 1}" for number in range(orders))).result()
        self.must(
            self.last_sent(about=CARD), misconception="", sentence=f"save_card never sent the card {CARD!r} to Redis"
        )
        self.require_count(orders, f"{orders} different orders were saved, each with the text {CARD!r}")

    @situation("there are no orders yet", requirement=1)
    def no_orders(self) -> None:
        self.require_count(0, "nothing was saved")

    @situation("another worker saves the same order", requirement=2)
    def repeated_order(self) -> None:
        self.save("worker 1", "order-1", "order-2").result()
        self.save("worker 2", "order-1").result()
        self.require_count(2, "one worker saved order-1 and order-2, and another saved order-1 again")

    @situation("a worker crashes while it saves an order", requirement=3)
    def crash(self) -> None:
        def start() -> Child:
            self.wire.show("check: empties Redis")
            self.store.flushdb()
            return self.save("worker 1", "order-1")

        for worker, held in self.each_message(
            start, is_done=lambda worker: worker.has_ended, wanted=lambda event: event.kind == "command"
        ):
            self.kill(worker, held, why="its command never reaches Redis")
            is_half_done = self.store.dbsize() > 0
            self.save("worker 2", "order-1").result()
            self.require_count(1, "a worker crashed while saving order-1, and another saved it again", is_half_done)

    def save(self, who: str, *order_ids: str) -> Child:
        return self.launch(who, save, url=self.wire.relay(self.url, who), order_ids=order_ids)

    def require_count(self, expected: int, history: str, is_half_done: bool = False) -> None:
        got = self.launch("reporter", count, url=self.wire.relay(self.url, "reporter")).result()
        self.must(
            got == repr(expected),
            misconception={"counts_in_two_steps": is_half_done},
            sentence=f"{history}, but count_cards returned {got}",
            expected=str(expected),
            got=got,
        )
