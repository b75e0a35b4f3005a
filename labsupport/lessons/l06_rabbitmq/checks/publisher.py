"""The check of exercise 06.2: every order that a publisher reports as queued must survive a broker restart.

Confirms and returned messages are described at https://www.rabbitmq.com/docs/publishers.
"""

from __future__ import annotations

import contextlib
import functools
from typing import Any

from labsupport.checks.rabbitmq import EXPIRY_ARGUMENTS, QueueStage
from labsupport.checks.run import situation
from labsupport.observe.child import Child, ChildEnded, Tell
from labsupport.observe.child.returned import Returned, capture_items
from labsupport.observe.wiretap import Stop, WireEvent

FULL_QUEUE = "archive"  # This queue has reached its length limit.
FULL_QUEUE_KEY = "done"  # This is the binding key of the full queue.
MAX_ATTEMPTS = 10  # Publishing one order more often than this counts as an endless retry.
DOWNTIME_S = 3.0  # The broker stays down for at least this long.
SKIPPED_DOWNTIME_S = 20.0  # Skipped pauses make the downtime this much longer, which outlasts a usual limit on retries.


def _with_bytes(orders: list[list[str]]) -> list[tuple[str, bytes]]:
    """Return the orders as the learner's function receives them."""
    return [(key, body.encode()) for key, body in orders]


def run_publisher(given: Any, tell: Tell, rabbit_url: str, orders: list[list[str]]) -> None:
    """In the child process, call the learner's function and report its result."""
    reported = given.publish_orders(rabbit_url, _with_bytes(orders))
    tell("returned", sure=capture_items(reported, lambda body: bytes(body).decode()))


class Orders(QueueStage):
    """The test cases of exercise 06.2, which publish through the exchange `shop` to a normal and a full queue."""

    passed = "`publish_orders` returned exactly the queued orders, and they survived a broker restart"
    silence_s = 12.0  # A publisher may pause for several seconds before it reconnects.

    def begin(self) -> None:
        super().begin()
        self.queues.declare(FULL_QUEUE, **{"x-max-length": 1, "x-overflow": "reject-publish"})
        self.queues.publish(FULL_QUEUE, b"the last one")
        with self.queues.channel() as channel:
            channel.exchange_declare("shop", durable=True)
            channel.queue_bind(FULL_QUEUE, "shop", FULL_QUEUE_KEY)

    # ---------------------------------------------------------------- test cases

    @situation("the example's first order is published", requirement=2)
    def example(self) -> None:
        orders = {"tea": "order"}
        self.story(*orders)
        self.result_of(self.start_publisher(orders))
        self.must_be_queued(orders, count=1, description="1 order")

    @situation("one of the orders is unroutable", requirement=3)
    def unroutable_order(self) -> None:
        self.queues.delete("orders")
        orders = self.new_orders("order", "odrer", "order")
        repeated, unroutable, other = orders
        returned = self.reported_orders(self.start_publisher(orders, repeated))
        reported = returned.value
        self.must_be_queued(orders, count=3, description="3 orders (two of them are equal)")
        uses_confirms = any(event.name in ("Confirm.Select", "Tx.Select") for event in self.events)
        was_sent_back = any(event.name == "Basic.Return" for event in self.events)
        mistake = "counts_an_unroutable_order" if was_sent_back else "not_mandatory"
        sentence = f"`publish_orders` reported {unroutable} as queued, but no binding matches its routing key"
        queued = [order.encode() for order in (repeated, other, repeated)]
        self.must(
            unroutable not in reported,
            misconception=mistake if uses_confirms else "no_confirms",
            sentence=sentence,
            expected=queued,
            got=returned,
            at=self.last_sent("publish", about=unroutable),
        )
        sentence = f"3 orders were queued (two of them are equal), but `publish_orders` returned {len(reported)}"
        is_correct = sorted(reported) == sorted([repeated, repeated, other])
        self.must(
            is_correct,
            misconception={"no_confirms": not uses_confirms, "asks_the_return_value": not reported},
            sentence=sentence,
            expected=queued,
            got=returned,
            at=" from publish_orders()",
        )
        self.must(
            self.publish_count(unroutable) == 1,
            misconception="",
            sentence=f"the unroutable {unroutable} was published {self.publish_count(unroutable)} times",
            expected="once",
            at=self.last_sent("publish", about=unroutable),
            requirement=5 if self.publish_count(unroutable) else 2,
        )

    @situation("a full queue rejects an order and later has room again", requirement=5)
    def full_queue(self) -> None:
        orders = self.new_orders("order", FULL_QUEUE_KEY, FULL_QUEUE_KEY)
        order, rejected, later = orders
        held = self.wire.stop_at(functools.partial(self.is_publish_of, later))
        child = self.start_publisher(orders)

        def can_proceed() -> bool:
            """Return whether the publisher has moved on after the broker's rejection, or is retrying endlessly."""
            has_moved_on = self.is_held(held, child)
            is_rejected = any(event.name in ("Basic.Nack", "Channel.Close") for event in self.events)
            return (has_moved_on and is_rejected) or self.publish_count(rejected) > MAX_ATTEMPTS

        self.happens(can_proceed, by=child)
        sentence = f"a full queue rejected {rejected}, but your code published it {self.publish_count(rejected)} times"
        gave_up = self.publish_count(rejected) <= MAX_ATTEMPTS
        self.must(
            gave_up,
            misconception="takes_a_refusal_for_a_failure",
            sentence=sentence,
            expected="no retry after basic.nack",
            at=self.last_sent("publish", about=rejected),
        )
        self.wire.note(f"check: removes a message from the queue {FULL_QUEUE} to make room")
        self.queues.take(FULL_QUEUE)
        held.release()
        returned = self.reported_orders(child)
        reported = returned.value
        stored = self.drain(FULL_QUEUE)
        if stored:
            sentence = (
                f"`publish_orders` did not return exactly the queued orders after the queue `{FULL_QUEUE}` rejected one"
            )
        else:
            sentence = f"{later} never reached the queue `{FULL_QUEUE}`, although the queue had room again"
        expected = [body.encode() for body in (order, *(stored or [later]))]
        self.must(
            sorted(reported) == sorted([order, *stored]) and stored,
            misconception="",
            sentence=sentence,
            expected=expected,
            got=returned,
            at=" from publish_orders()",
        )

    @situation("the broker restarts after the orders are published", requirement=4)
    def broker_restarts_after_publishing(self) -> None:
        earlier = self.queues.waiting("orders")
        self.reported_orders(self.start_publisher(self.new_orders("order")))
        before = self.queues.waiting("orders")
        self.must(
            before > earlier,
            misconception="",
            sentence="`publish_orders` removed orders that an earlier call had reported as queued",
            at=" from publish_orders()",
        )
        self.restart_broker()
        # A quorum queue looks empty until it has elected a leader, and this call waits for the election.
        self.queues.in_hand("orders")
        after = self.queues.waiting("orders")
        misconception = "forgets_persistence" if self.queues.exists("orders") else "forgets_durability"
        self.must(
            after == before,
            misconception=misconception,
            sentence=f"the queue held {before} orders before the broker restarted, but {after} afterwards",
            expected=before,
            got=after,
            at=": basic.publish " if misconception == "forgets_persistence" else ": queue.declare ",
        )
        expiring = [str(event) for event in self.wire.events if event.concerns(EXPIRY_ARGUMENTS)]
        self.must(
            not expiring,
            misconception="",
            sentence="your queue or its messages expire, so a returned order does not stay in the queue",
            evidence=expiring[:1],
            at=next((event for event in self.wire.events if event.concerns(EXPIRY_ARGUMENTS)), None),
        )

    @situation("the connection breaks and the broker restarts while orders are in flight", requirement=6)
    def connection_breaks_in_flight(self) -> None:
        """Break the connection three times, and require each new connection to use confirms like the first."""
        orders = self.new_orders("order", "order", "order", "order")
        first, _, third, last = orders
        break_points = ("Connection.Start", third, last)  # Even the first connection attempt can fail.
        held = {order: self.wire.stop_at(functools.partial(self.is_publish_of, order)) for order in break_points}
        # The repeat of the first order is sent after the connection has broken.
        child = self.start_publisher(orders, first)
        try:
            for order, stop in held.items():
                self.happens(functools.partial(self.is_held, stop, child), by=child)
                if child.returned and not stop.reached:  # Its last order may still be in flight.
                    self.settles(functools.partial(self.is_held_or_closed, stop, child), what="the last order")
                if stop.reached:
                    self.wire.note(f"check: breaks the connection while {order} is in flight")
                    with self.queues.down() if order == last else contextlib.nullcontext():
                        if order == last:
                            self.wire.show(f"check: skips the next {SKIPPED_DOWNTIME_S:g} s of the publisher's sleep")
                            child.skip_sleeps(SKIPPED_DOWNTIME_S)
                        stop.cut()
                        if order == last:
                            self.within(DOWNTIME_S, lambda: child.has_ended)
                stop.release()
            returned = self.reported_orders(child)
            reported = returned.value
        except ChildEnded as ended:
            lines = ended.child.failure.lines if ended.child.failure else [str(ended)]
            sent_methods = " ".join(event.name for event in self.events if event.sent)
            _, _, sent_since_reconnect = sent_methods.rpartition("Connection.Open")
            lacks_confirms = "Basic.Publish" in sent_since_reconnect and "Select" not in sent_since_reconnect
            self.must(
                not lacks_confirms,
                misconception="no_confirms",
                sentence="your code reconnected and published without enabling confirms on the new channel",
                expected="confirms on every channel",
                got=lines[-1],
                at=self.last_sent("publish"),
            )
            misconception = "" if held[last].reached else "one_break_ends_it"
            self.must(
                False,
                misconception=misconception,
                sentence="`publish_orders` stopped after a connection error instead of reconnecting",
                expected="a new connection, then the remaining orders",
                got=lines[-1],
                at=child,
            )
        stored = set(self.drain("orders"))
        lost_orders = sorted({*reported} - stored)
        lost = ", ".join(lost_orders)
        # The check has dropped the only publish of these orders, so the broker cannot have confirmed them.
        dropped = [order for order in lost_orders if order in held and self.publish_count(order) == 1]
        misconceptions = {
            "no_confirms": any(map(self.was_published_without_confirms, lost_orders)),
            "promises_before_the_confirm": third in dropped,
        }
        self.must(
            not lost,
            misconception=misconceptions,
            sentence=f"`publish_orders` reported {lost} as queued, but the queue has no such order after the restart",
            expected="every returned order is in the queue",
            got=f"missing: {lost}",
            at=" from publish_orders()",
            requirement=3 if dropped else 4,
        )
        missing = [order for order in orders if order not in reported]
        misconception = "" if any(self.publish_count(order) > 1 for order in orders) else "one_break_ends_it"
        expected = [order.encode() for order in (*orders, first)]
        self.must(
            not missing,
            misconception=misconception,
            sentence=(
                f"after the connection broke, `publish_orders` did not return {', '.join(missing)}, although the queue "
                "would have accepted every order"
            ),
            expected=expected,
            got=returned,
            at=" from publish_orders()",
        )
        self.must(
            sorted(reported) == sorted([*orders, first]),
            misconception="",
            sentence=(
                f"`publish_orders` returned {len(reported)} entries for 5 orders (two of them are equal), but "
                "it must return "
                "one entry per order"
            ),
            expected=expected,
            got=returned,
            at=" from publish_orders()",
            requirement=3,
        )

    # ---------------------------------------------------------------- running the publisher

    def new_orders(self, *keys: str) -> dict[str, str]:
        """Generate an order for each routing key, and return a mapping from bodies to keys."""
        orders = {f"order-{self.run.random.randrange(16**6):06x}": key for key in keys}
        self.story(*orders)
        return orders

    def start_publisher(self, orders: dict[str, str], *repeated: str) -> Child:
        """Start the learner's publisher with `orders`, followed by a second, equal order for each of `repeated`."""
        messages = [[orders[order], order] for order in (*orders, *repeated)]
        who = f"publisher {len(self._names) + 1}"
        self.wire.show(f"check: {who} calls publish_orders with {_with_bytes(messages)}")
        return self.launch(who, run_publisher, rabbit_url=self.wire.relay(self.queues.url, who), orders=messages)

    def result_of(self, child: Child) -> Returned:
        """Wait until the publisher has finished and the broker has received its orders, and return its result."""
        returned = self.must_return(child, "`publish_orders`")["sure"]
        self.wire.show(f"check: publish_orders has returned {returned}")
        if returned.text != "None":  # The first stage accepts a function without a return statement.
            self.must_be_bodies(returned)
        self.settles(lambda: self.wire.is_over(self._names[child]), what="the broker to receive all published orders")
        self.round_trip()
        return returned

    def reported_orders(self, child: Child) -> Returned:
        """Wait for the publisher to finish, and return the orders that it reported as queued."""
        returned = self.result_of(child)
        self.must_be_bodies(returned)
        return returned

    def must_be_bodies(self, returned: Returned) -> None:
        self.must(
            returned.value is not None,
            misconception="",
            sentence=f"`publish_orders` returned {returned} instead of a list of the orders' bodies",
            expected="a list of bytes objects",
            got=returned,
            at=" from publish_orders()",
            requirement=3,
        )

    def must_be_queued(self, orders: dict[str, str], count: int, description: str) -> None:
        """Require that the orders went through `shop`, and that the queue `orders` holds `count` of them."""
        waiting = self.queues.waiting("orders")
        self.must(
            self.queues.exists("orders"),
            misconception="",
            sentence="`publish_orders` returned without declaring a queue named `orders`",
            at=" from publish_orders()",
            requirement=1,
        )
        for event in (event for event in self.events if event.kind == "publish"):
            key = orders.get(event.bodies[0].decode(errors="replace"))
            self.must(
                key is None or event.words[1:] == ("shop", key),
                misconception="",
                sentence=f"an order with the routing key `{key}` was not published to `shop` with that key",
                at=event,
                requirement=2,
            )
        self.must(
            waiting == count,
            misconception="",
            sentence=f"the queue `orders` should hold {description}, but it holds {waiting}",
            expected=count,
            got=waiting,
            at=" from publish_orders()",
            requirement=2 if self.is_bound_first() else 1,
        )

    def is_bound_first(self) -> bool:
        """Return whether the publisher bound a queue before it published its first order."""
        first = next((event for event in self.events if event.name in ("Queue.Bind", "Basic.Publish")), None)
        return first is not None and first.name == "Queue.Bind"

    def is_held_or_closed(self, stop: Stop, child: Child) -> bool:
        """Return whether `stop` holds a message, or the publisher's connections have closed so that it never will."""
        return stop.reached or self.wire.is_over(self._names[child])

    def is_publish_of(self, order: str, event: WireEvent) -> bool:
        """Return whether `event` publishes `order`. In place of an order, an AMQP method's name matches that method."""
        return event.name == order or (event.kind == "publish" and event.concerns([order]))

    def was_published_without_confirms(self, order: str) -> bool:
        """Return whether `order` was last published on a connection that had neither confirms nor a transaction."""
        publish = self.last_sent("publish", about=order)
        selects = [event for event in self.events if event.name in ("Confirm.Select", "Tx.Select")]
        return publish is not None and all(event.origin[:2] != publish.origin[:2] for event in selects)

    def publish_count(self, order: str) -> int:
        return sum(self.is_publish_of(order, event) for event in self.events)

    def drain(self, queue: str) -> list[str]:
        """Remove all messages from a queue and return their bodies."""
        return [body.decode() for _, body in iter(functools.partial(self.queues.take, queue), None)]
