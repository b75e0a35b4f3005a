"""The check of exercise 06.2: a publisher says which orders are surely queued, and is held to it after a restart.

Confirms, and what comes back of a mandatory message: https://www.rabbitmq.com/docs/publishers.
"""

from __future__ import annotations

import contextlib
import functools
from typing import Any

from labsupport.checks.answer import Child, ChildEnded
from labsupport.checks.child import Tell
from labsupport.checks.rabbitmq import QueueStage
from labsupport.checks.run import situation
from labsupport.checks.wire import WireEvent

FULL, DONE = "archive", "done"  # a queue that takes no more, and the key to which it is bound
AGAIN_AND_AGAIN, AWAY_S = 10, 3.0  # times that one order is sent; for how long the broker is gone, at least


def run_publisher(given: Any, tell: Tell, rabbit_url: str, orders: list[list[str]]) -> None:
    """In the child: the learner's function, and what it returns."""
    sure = given.publish_orders(rabbit_url, [(key, body.encode()) for key, body in orders])
    tell("returned", sure=None if sure is None else [bytes(body).decode() for body in sure])


class Orders(QueueStage):
    """Orders for an exchange, and the queue in which they have to be."""

    passed = "each order that was returned is in a queue, after a restart, too, and none is missing"
    silence_s = 12.0  # who connects again may pause for some seconds before

    def begin(self) -> None:
        super().begin()
        self.queues.declare(FULL, **{"x-max-length": 1, "x-overflow": "reject-publish"})
        self.queues.publish(FULL, b"the last one")
        with self.queues.channel() as channel:
            channel.exchange_declare("shop", durable=True)
            channel.queue_bind(FULL, "shop", DONE)

    # ---------------------------------------------------------------- the situations

    @situation("orders that a queue takes, and one whose key nobody has bound")
    def unbound(self) -> None:
        orders = self.draw("order", "odrer", "order")
        twin, lost, other = orders
        sure = self.promised(self.start(orders, twin))
        there = self.queues.waiting("orders")
        self.must(self.queues.exists("orders"), "", "publish_orders has returned, and there is no queue orders")
        self.must(there == 3, "", f"three orders, two of them alike: {there} are in the queue orders", 3, there)
        asked = any(event.name in ("Confirm.Select", "Tx.Select") for event in self.events)
        what = f"{lost} has a key that nobody has bound: no queue took it, and publish_orders returned it"
        self.must(lost not in sure, "not_mandatory" if asked else "no_confirms", what, "the others", ", ".join(sure))
        what = f"three orders are in a queue, two of them alike, and publish_orders returned {len(sure)}"
        right = sorted(sure) == sorted([twin, twin, other])
        self.must(right, "" if sure else "asks_the_return_value", what, "all three", ", ".join(sure))

    @situation("a queue that takes no more, and has room again")
    def full(self) -> None:
        orders = self.draw("order", DONE, DONE)
        order, refused, later = orders
        room = self.wire.stop_at(functools.partial(self.publishes, later))
        child = self.start(orders)
        refuses = lambda: any(event.name in ("Basic.Nack", "Channel.Close") for event in self.events)  # noqa: E731
        self.happens(
            lambda: (self.is_held(room, child) and refuses()) or self.sent(refused) > AGAIN_AND_AGAIN, by=child
        )
        what = f"the broker refused {refused}, and it was sent {self.sent(refused)} times"
        accepted = self.sent(refused) <= AGAIN_AND_AGAIN
        self.must(accepted, "takes_a_refusal_for_a_failure", what, "the broker's no, accepted")
        self.wire.note(f"check: takes a message out of {FULL}")
        self.queues.take(FULL)
        room.release()
        sure = self.promised(child)
        kept = self.bodies(FULL)
        what = f"{FULL} was full, then had room for one, and has {', '.join(kept) or 'nothing'}"
        self.must(sorted(sure) == sorted([order, *kept]) and kept, "", what, f"{order}, and that one", ", ".join(sure))

    @situation("the broker is restarted afterwards")
    def afterwards(self) -> None:
        before = self.queues.waiting("orders")
        self.restart_broker()
        self.queues.in_hand("orders")  # the leader of a quorum queue answers that, and without one it seems empty
        left = self.queues.waiting("orders")
        name = "forgets_persistence" if self.queues.exists("orders") else "forgets_durability"
        what = f"{before} orders were in the queue, the broker was restarted, and {left} are left"
        self.must(left == before, name, what, before, left)

    @situation("the connection breaks, and then the broker is restarted, with an order on its way")
    def on_its_way(self) -> None:
        """What was right on the first connection has to be so on the next ones, too."""
        orders = self.draw("order", "order", "order", "order")
        first, _, third, last = orders
        breaks = ("Connection.Start", third, last)  # the first connection may be one that breaks
        held = {order: self.wire.stop_at(functools.partial(self.publishes, order)) for order in breaks}
        child = self.start(orders, first)  # its twin comes when the connection has broken
        try:
            for order, stop in held.items():
                self.happens(functools.partial(self.is_held, stop, child), by=child)
                if child.returned and not stop.reached:  # its last order may be on its way
                    self.settles(lambda: stop.reached or self.wire.is_over(self._names[child]), "all to arrive")  # noqa: B023
                if stop.reached:
                    self.wire.note(f"check: the connection breaks, and {order} never arrives")
                    with self.queues.down() if order == last else contextlib.nullcontext():
                        stop.cut()
                        self.within(AWAY_S * (order == last), lambda: child.returned)  # it gave up
                stop.release()
            sure = self.promised(child)
        except ChildEnded as ended:
            lines = ended.child.failure.lines if ended.child.failure else [str(ended)]
            _, _, said = " ".join(event.name for event in self.events if event.sent).rpartition("Connection.Open")
            what = "your code connected again, published, and asked for no confirms on that connection"
            deaf = "Basic.Publish" in said and "Select" not in said
            self.must(not deaf, "no_confirms", what, "confirms on each connection", lines[-1], *lines)
            name, what = "" if held[last].reached else "one_break_ends_it", "the connection broke, and that was the end"
            self.must(False, name, what, "it connects again when the broker is back, and goes on", lines[-1], *lines)
        there = set(self.bodies("orders"))
        lost = ", ".join(sorted({*sure} - there))
        names = {"promises_before_the_confirm": third in lost and self.sent(third) == 1}
        what = f"publish_orders returned {lost}, which is in no queue"
        self.must(not lost, names, what, "in one, also after a restart", "lost")
        missing = [order for order in orders if order not in sure]
        name = "" if any(self.sent(order) > 1 for order in orders) else "one_break_ends_it"
        what = f"the connection broke, and {len(missing)} of four orders are not returned"
        self.must(not missing, name, what, "all four", ", ".join(sure))
        what = f"there were five orders, two of them alike, and publish_orders returned {len(sure)}"
        self.must(sorted(sure) == sorted([*orders, first]), "", what, "each once", ", ".join(sure))

    # ---------------------------------------------------------------- orders and promises

    def facts(self) -> list[str]:
        """Why the broker has closed a channel: who catches every error, and tries again, never sees that."""
        closed = [event for event in self.events if event.name == "Channel.Close" and not event.sent]
        return [f"the broker closed the channel: {event.words[0]}" for event in closed[-1:]]

    def draw(self, *keys: str) -> dict[str, str]:
        """New orders, each with its key."""
        orders = {f"order-{self.run.random.randrange(16**6):06x}": key for key in keys}
        self.story(*orders)
        return orders

    def start(self, orders: dict[str, str], *twins: str) -> Child:
        """Start the learner's publisher with these orders, and once more with some of them."""
        who = f"publisher {len(self._names) + 1}"
        given = [[orders[order], order] for order in (*orders, *twins)]
        return self.launch(who, run_publisher, rabbit_url=self.wire.relay(self.queues.url, who), orders=given)

    def promised(self, child: Child) -> list[str]:
        """What it has promised, when it is done."""
        told = self.must_return(child, "publish_orders")
        self.must(told["sure"] is not None, "", "publish_orders returned None", "a list", "None")
        self.settles(lambda: self.wire.is_over(self._names[child]), "the broker to have all that was sent")
        self.round_trip()
        return told["sure"]

    def publishes(self, order: str, event: WireEvent) -> bool:
        return event.name == order or (event.kind == "publish" and event.concerns([order]))

    def sent(self, order: str) -> int:
        return sum(self.publishes(order, event) for event in self.events)

    def bodies(self, queue: str) -> list[str]:
        """What is in a queue, and is taken out of it."""
        return [body.decode() for _, body in iter(functools.partial(self.queues.take, queue), None)]
