"""The check of exercise 14.1: an order that is paid is packed once, whoever dies, and at whatever moment.

The pattern: C. Richardson, *Transactional outbox*, https://microservices.io/patterns/data/transactional-outbox.html.
"""

from __future__ import annotations

import itertools
from collections.abc import Mapping

from labsupport.checks.run import situation
from labsupport.lessons.l14_order_system import shop


class Outbox(shop.Shop):
    """Orders, and at each step of one something breaks."""

    passed = "each order that was paid was packed once, whoever died"

    @situation("a calm day")
    def calm(self) -> None:
        name = self.new_order()
        for self.order in (f"{name}0", name):  # the second name is the beginning of the first
            self.pays()
            self.must_hold("nobody died")

    @situation("the front dies during a payment, and the customer goes away")
    def front_dies(self) -> None:
        places = itertools.count(1)
        while self.strikes(shop.FRONT_DIES, next(places), asks_again=False):
            names = {shop.PACKED: "publishes_after_the_commit", shop.PAID: "publishes_before_the_commit"}
            if not self.said(self.team["front"], "publish"):
                names = dict.fromkeys(names, "outbox_in_a_second_step")
            self.must_hold("the front died during a payment", names)

    @situation("the store is cut off during a payment, and the customer asks again")
    def asked_again(self) -> None:
        names = {shop.TOLD: "takes_silence_for_done", shop.CHARGED_ONCE: "charges_again"}
        for place in (1, 2):  # the question gets lost, then the answer
            self.strikes(shop.STORE_BREAKS, place)
            self.must_hold("the front lost its connection to the store", names)
        self.strikes(shop.STORE_BREAKS, times=5)
        self.must_hold("the front lost its connection to the store again and again", names)
        self.wire.note("check: when the order is packed, the customer asks once more")
        self.until(self.pays().done, "the front's answer to an order that was paid before")
        self.must_hold("a customer paid an order that was paid and packed", names)

    @situation("orders come while another one is handed on")
    def in_between(self) -> None:
        first = self.new_order()
        held = self.wire.stop_at(lambda event: event.kind == "publish" and event.concerns([first]))
        self.pays()
        self.until(lambda: held.reached, "the event of an order")
        idle = self.wire.stop_at(lambda event: event.who in {*shop.SCHEDULERS} - {held.event.who})  # or it takes over
        others = {self.new_order(): self.pays() for _ in range(3)}  # in the same second
        self.about = (*others,)  # what went wrong with one may stand in the message of another
        self.until(lambda: all(answer.done() for answer in others.values()), "the front's answers")
        self.wire.note(f"check: {len(others)} orders were paid while {first} was on its way to the broker")
        held.release()
        for self.order in others:
            self.must_hold("other orders came while the relay was at work", {shop.PACKED: "strikes_off_unsent"})
        idle.release()

    @situation("the broker's connection breaks while an event is on its way")
    def broken_line(self) -> None:
        self.strikes(shop.LINE_BREAKS)
        self.must_hold("the broker never got an event", {shop.PACKED: "marked_before_confirmed"})
        promised = {"Basic.Ack", "Tx.CommitOk"} & {event.name for event in self.events if not event.sent}
        what = "events left the outbox, and the broker had promised nothing: it may have them in its memory only"
        self.must(promised, "marked_before_confirmed", what, "a confirm, or a transaction")

    @situation("the broker is restarted while an event waits there")
    def restarted(self) -> None:
        self.broker_restarts()
        self.must_hold("the broker was restarted", {shop.PACKED: "forgets_persistence"})

    @situation("a scheduler dies at each step of its work")
    def scheduler_dies(self) -> None:
        places = itertools.count(1)
        while self.strikes(shop.SCHEDULER_DIES, next(places)):
            self.must_hold("a scheduler died, and another one took over")

    @situation("a leader sleeps, and wakes up when there is another one")
    def sleeper(self) -> None:
        what = "a scheduler that led no longer has overwritten the schedule of the new leader"
        self.must(not self.sleeps(), "two_without_a_leader", what, "the store refuses it", "it was written")

    @situation("a night of faults")
    def night(self) -> None:
        """One after the other, and nobody waits until the last one is over."""
        orders = []
        for _ in range(12 if self.run.full else 3):
            fault: shop.Fault = self.run.random.choice(shop.FAULTS)
            self.strikes(fault, self.run.random.randint(1, fault.places))
            orders.append((self.order, self._since, fault))
        for self.order, self._since, fault in orders:
            self.about = (self.order,)
            self.must_hold(fault.title)

    def must_hold(self, what: str, names: Mapping[shop.Invariant, str] | None = None) -> None:
        """The order has kept every rule; `names` has the misconception that breaks one when this has happened.

        What is packed twice had two ids, whatever has happened; what the packer got and did not pack had another's.
        """
        rule = self.broken(self.order)
        name = {**(names or {}), shop.PACKED_ONCE: "new_id_each_time"}.get(rule, "") if rule else ""
        if rule == shop.PACKED and any(event.kind == "ack" and event.concerns([self.order]) for event in self.events):
            name, what = "", "the packer, which packs each new id, got the event and did not pack this order"
        self.must(rule is None, name, f"{what}, and one rule is broken", rule and rule.sentence, self.facts()[0])
