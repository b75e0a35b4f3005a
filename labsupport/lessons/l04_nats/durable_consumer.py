"""The check of exercise 04.3: a durable consumer that is killed at chosen points and books each order once.

How a stream delivers, and what a consumer may answer: https://docs.nats.io/nats-concepts/jetstream/consumers.
"""

from __future__ import annotations

import asyncio
import json
from typing import Any

from labsupport.checks.answer import Child
from labsupport.checks.child import Tell
from labsupport.checks.consumer import Job
from labsupport.checks.nats import StreamConsumer, Streams, obeying
from labsupport.checks.peer import Peer
from labsupport.checks.run import situation

ACK_WAIT_S = 1.0
MANY = 20  # orders, or deaths of a consumer, that come to pass some day
BOOKED_TWICE = ("sequence_as_identity", "remembers_only_the_last", "not_idempotent")


async def run_billing(given: Any, tell: Tell, check: Peer, url: str, is_open: bool) -> None:
    """In the child: the learner's consumer. No price is known while the gate is shut."""
    gate = asyncio.Event()
    if is_open:
        gate.set()

    async def price(order: dict[str, Any]) -> int:
        tell("pricing", id=order["id"])
        await gate.wait()
        return sum(order["items"])

    async with obeying(tell, check, url, shut=gate.clear, open=gate.set) as nc:
        await given.billing(nc, price, ACK_WAIT_S)


class Billing(StreamConsumer):
    """Orders, and the account to which they belong."""

    passed = "each order was booked once, although consumers were killed and orders came twice"

    def begin(self) -> None:
        super().begin()
        self.source = Streams(self.wire, self.client, "ORDERS", "orders.*")
        self.account = f"ann-{self.run.random.randrange(100, 1000)}"
        self.queue = f"orders.{self.account}"
        self.source.make_bucket("accounts")
        self.source.publish(f"$KV.accounts.{self.account}", b'{"total": 0, "orders": []}')

    # ---------------------------------------------------------------- the situations

    @situation("an order that was there before, and takes long")
    def slow(self) -> None:
        """Nobody dies, so its price is asked for once."""
        job = self.next_job()
        self.publish(job)
        self.next_worker()
        asked = lambda: self.worker.heard("pricing")  # noqa: E731
        came = self.happens(lambda: asked() or self.settled(job))
        config = self.source.consumer.get("config", {})
        missed = config.get("deliver_policy") == "new"
        what = "an order was in the stream before your consumer was created, and its price is never asked for"
        self.must(came, {"only_new_orders": missed}, what)
        limit = config.get("max_deliver", -1)
        what = f"the server gives an order up when {limit} deliveries have ended without an acknowledgement"
        self.must(not 0 < limit < MANY, "", what, "it comes again as often as its consumer dies", limit)
        if self.works_for_long(job, ACK_WAIT_S) and self.delivered(job) > 1 and len(asked()) > 1:
            self.run.unknown("your code said that it still works, and the server heard it too late: run it again")
        what = f"price() took longer than the ack wait, and the price of {job} was asked for {len(asked())} times"
        self.must(len(asked()) == 1, {"work_longer_than_ack_wait": self.delivered(job) > 1}, what, "once")
        chosen = config.get("ack_wait") != 30e9 or any(event.name == "in_progress" for event in self.events)
        self.must(chosen, "work_longer_than_ack_wait", "your consumer has the server's ack wait, 30 s", "ack_wait_s")

    @situation("no order comes for a while")
    def idle(self) -> None:
        self.hears_nothing(self.worker, 5.5 if self.run.full else 1.3)  # by default clients wait for 5 s, or for 1

    @situation("an order comes back from a process that has died")
    def returned(self) -> None:
        self.gets_an_old_one(0, "trusts_redelivered")

    @situation("an order comes back after newer ones")
    def late(self) -> None:
        self.gets_an_old_one(2, "high_water_mark")

    @situation("killed before it has booked an order")
    def early(self) -> None:
        before = list(self.jobs)
        self.killed_before_its_effect(2)
        again = [job for job in before if self.delivered(job, to=self.worker)]
        what = f"after its restart your consumer was given {len(again)} orders again that had long been acknowledged"
        self.must(not again, "fresh_durable_name", what, "the server goes on where the consumer was")

    @situation("killed when an order is booked")
    def booked(self) -> None:
        self.killed_after_its_effect()

    @situation("the server fails, and refuses a booking")
    def refused(self) -> None:
        self.gets_a_refusal(lambda is_full: self.source.set_full("accounts", is_full), '"error"')

    @situation("killed in the middle of a booking")
    def halfway(self) -> None:
        self.killed_between_its_changes()

    @situation("the shop sends an order twice")
    def twice(self) -> None:
        self.gets_a_duplicate(self.jobs[-1], "sequence_as_identity", "the shop sent its last order a second time")
        self.publish(*(between := self.more(MANY)))
        for job in between:
            self.wait_for(job)
        self.gets_a_duplicate(self.jobs[0], "remembers_only_the_last", "the shop sent an old order a second time")

    @situation("the last booking of a killed process arrives late")
    def lagging(self) -> None:
        self.meets_a_late_write("", before="command", same_job=False)
        self.meets_a_late_write("not_idempotent", before="command", same_job=True)
        self.meets_a_late_write("ignores_the_revision", before="ack", same_job=False)

    # ---------------------------------------------------------------- what an order is, and when the account is right

    def start(self, who: str, queue: str) -> Child:
        return self.connect(who, run_billing, is_open=self.lives > 1)

    def draw(self) -> Job:
        number = len(self.jobs)
        name = f"order-{self.run.random.randrange(100)}{number:02}"
        price = 1 << min(number, 9)  # a total tells which of the first nine are in it; the later ones cost the same
        order = {"id": name, "account": self.account, "items": [price - price // 2, price // 2]}
        return Job(json.dumps(order).encode(), (name, self.account))

    def version(self) -> int:
        return self.source.writes()

    def has(self, job: Job) -> bool:
        return bool(self._total() & _price(job))

    def facts(self) -> list[str]:
        account = self.source.value("accounts", self.account).decode(errors="replace")
        return [*super().facts(), f"account {self.account}: {account}"]

    def fault(self) -> str:
        total, wanted = self._total(), sum(map(_price, self.jobs))
        return "" if total == wanted else f"the account holds {total}, and its orders make {wanted}"

    def must_be_right(self, misconception: str, what: str) -> None:
        """An order that is missing was not booked twice: then no name for that fits."""
        lacks = self._total() < sum(map(_price, self.jobs))
        super().must_be_right("" if lacks and misconception in BOOKED_TWICE else misconception, what)

    def _total(self) -> int:
        try:
            return int(json.loads(self.source.value("accounts", self.account))["total"])
        except (ValueError, KeyError, TypeError):
            return -1  # no account any more; the facts show what it is


def _price(job: Job) -> int:
    return sum(json.loads(job.body)["items"])
