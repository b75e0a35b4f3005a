"""Check exercise 04.3: a durable consumer must bill each order once, although it is killed at chosen points.

Delivery and acknowledgements are described at https://docs.nats.io/nats-concepts/jetstream/consumers.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import itertools
import json
from collections.abc import Sequence
from typing import Any

from labsupport.checks.consumer import Job, Store
from labsupport.checks.consumer.base import ALMOST_AN_HOUR_S
from labsupport.checks.nats import StreamConsumer, Streams, obeying
from labsupport.checks.run import Cited, situation
from labsupport.checks.stage import PATIENCE_S, starts_lane
from labsupport.node.text import cut
from labsupport.observe.child import Child, ChildEnded, Tell
from labsupport.observe.child.peer import Peer
from labsupport.observe.record.calls import call_in, shown_as
from labsupport.observe.record.scene import Proof
from labsupport.observe.wiretap import WireEvent

ACK_WAIT_S = 1.0
MAX_PRICINGS = 4  # A consumer that has priced an order more often than this will not acknowledge it.
MAX_CREATIONS = 20  # A consumer that has tried to create an existing account more often than this will not stop.
ORDERS_BETWEEN_DUPLICATES = 20
DISTINCT_PRICES = 20  # The first orders cost different powers of two, so a total shows which of them were billed.
CUSTOMERS = ("ann", "bob", "cid", "dee")
MAX_SHOWN_CHARACTERS = 600
NEW_ACCOUNT = b'{"total": 0, "orders": []}'
REFUSAL = '"error"'  # This is part of the server's response to a write that it rejects.
IF_ABSENT = b"Nats-Expected-Last-Subject-Sequence: 0\r\n"  # A write with this header requires that its key is new.
TOO_LATE = "your in_progress() reached the server too late, probably on a busy machine; run it again"
BOOKED_TWICE = ("sequence_as_identity", "remembers_only_the_last", "not_idempotent")


async def patient_request(
    request: Any, subject: str, payload: bytes = b"", timeout: float = 0.5, **options: Any
) -> Any:
    """Send a request with a timeout that a busy machine does not reach. That of `ack_sync` is only one second."""
    if ".CONSUMER.MSG.NEXT." not in subject:  # A pull has to time out while the stream is idle.
        timeout = max(timeout or 0, PATIENCE_S)
    return await request(subject, payload, timeout=timeout, **options)


async def run_billing(given: Any, tell: Tell, check: Peer, url: str, is_open: bool) -> None:
    """Run the learner's consumer in the child process. `price` blocks while the gate is closed."""
    gate = asyncio.Event()
    if is_open:
        gate.set()

    async def price(order: dict[str, Any]) -> int:
        tell("pricing", id=order["id"], **shown_as(f"price({order['id']})"))
        await gate.wait()
        return sum(order["items"])

    async with obeying(tell, check, url, shut=gate.clear, open=gate.set) as nc:
        nc.request = functools.partial(patient_request, nc.request)
        await given.billing(nc, price, ACK_WAIT_S)


class Accounts(Store):
    """The accounts in the key-value bucket `accounts`. The total of each must equal the sum of its orders."""

    def __init__(self, streams: Streams, names: Sequence[str]) -> None:
        self.names = names
        self._streams = streams
        streams.make_bucket("accounts")
        for name in names:
            streams.publish(f"$KV.accounts.{name}", NEW_ACCOUNT)

    def set_full(self, is_full: bool) -> None:
        """Make the bucket reject all writes, or accept them again."""
        self._streams.set_full("accounts", is_full)

    def total(self, name: str) -> int:
        """Return an account's total, or -1 if the account is unreadable."""
        try:
            return int(json.loads(self._streams.value("accounts", name))["total"])
        except (ValueError, KeyError, TypeError):
            return -1

    def version(self) -> int:
        return self._streams.writes()

    def has(self, job: Job) -> bool:
        return bool(self.total(_account(job)) & _price(job))

    def lacks_any(self, jobs: Sequence[Job]) -> bool:
        return any(self.total(name) < _sum_of(name, jobs) for name in self.names)

    def fault(self, jobs: Sequence[Job]) -> str:
        for name in self.names:
            total = self.total(name)
            if total != (expected := _sum_of(name, jobs)):
                return f"the total of the account {name} is {total}, but its orders add up to {expected}"
        return ""

    def is_fault_point(self, event: WireEvent, earlier: Sequence[WireEvent]) -> bool:
        """Leave out reads and pull requests."""
        return not event.concerns([".MSG.GET.", ".MSG.NEXT."])

    def expire_keys(self, events: Sequence[WireEvent]) -> bool:
        return self._streams.expire_buckets()

    def facts(self, job_name: str) -> list[str]:
        values = {name: self._streams.value("accounts", name).decode(errors="replace") for name in self.names}
        return [f"account {name}: {cut(value, MAX_SHOWN_CHARACTERS)}" for name, value in values.items()]


class Billing(StreamConsumer):
    """The test cases of exercise 04.3, which send a series of orders for several accounts.

    Attributes:
        account: The account of the next orders, or "" if each has a random one.
    """

    passed = "every order was billed exactly once, despite crashes, redeliveries and duplicates"
    stream = "ORDERS"
    subjects = "orders.*"
    store: Accounts

    def begin(self) -> None:
        super().begin()
        names = [f"{customer}-{self.run.random.randrange(100, 1000)}" for customer in CUSTOMERS]
        self.store = Accounts(self.source, self.inputs.several("accounts", names))
        self.queue = self.subjects
        self.account = ""

    def before_each(self) -> None:
        self.account = ""
        self.inputs.tell("accounts", self.store.names)

    def bill_first_order(self) -> None:
        """Start a consumer, and wait until it has billed one order."""
        self.starts_blocked = False
        self.next_worker()
        self.process(*self.more())

    # ---------------------------------------------------------------- the test cases

    @situation("Ann's orders a1 and a2, without a crash", requirement=2)
    def example(self) -> None:
        usual = self.store
        self.store = Accounts(self.source, self.inputs.tell("accounts", ["ann"]))
        self.starts_blocked = False
        for job in (_order("a1", "ann", 30), _order("a2", "ann", 12)):
            self.jobs.append(job)
            self.story(*job.marks)
            self.publish(job)
            if not self.workers_started:
                self.next_worker()
                self._must_read_whole_stream(job)
            self._must_bill(job)
        # The later cases need prices that are powers of two, so they use other accounts.
        self.kill(self.worker, None, why="the test case is over")
        self.store = usual
        self.jobs = []

    def _must_read_whole_stream(self, job: Job) -> None:
        received = self.happens(lambda: self.worker.heard("pricing") or self.settled(job))
        config = self.source.consumer.get("config", {})
        self.must(
            received,
            misconception={"only_new_orders": config.get("deliver_policy") == "new"},
            sentence="your consumer never priced an order that was in the stream before it started",
            at=self.worker,
            requirement=1,
        )
        limit = config.get("max_deliver", -1)
        self.must(
            limit <= 0,
            misconception="",
            sentence=f"your consumer sets max_deliver to {limit}, so repeated crashes would leave an order unbilled",
            expected="no limit on deliveries",
            got=limit,
            at=self.last_sent(about="max_deliver"),
            requirement=1,
        )
        policy = config.get("deliver_policy", "")
        self.must(
            not policy.startswith("last"),
            misconception="",
            sentence=f"your consumer has the deliver policy {policy}, so it skips older orders in the stream",
            expected="the deliver policy all",
            got=policy,
            at=("-> NATS", "CONSUMER.", "CREATE"),
            requirement=1,
        )

    def _must_bill(self, job: Job) -> None:
        """Require the acknowledgement and the right total, in either order."""

        def creations() -> list[WireEvent]:
            """Return the writes to the account if all of them require that it does not exist, and otherwise none."""
            subject = f"$KV.accounts.{_account(job)}"
            writes = [event for event in self.said(self.worker, "command") if event.words == (subject,)]
            return writes if all(IF_ABSENT in event.headers for event in writes) else []

        def is_decided() -> bool:
            return (
                self.settled(job)
                or len(creations()) > MAX_CREATIONS
                or [event["id"] for event in self.worker.heard("pricing")].count(str(job)) > MAX_PRICINGS
            )

        self.happens(is_decided)
        if not self.settled(job) and (rejected := creations()):
            self.must(
                False,
                misconception="update_without_revision",
                sentence=f"{job} was never billed: each write expected the revision 0, so the server rejected it",
                at=rejected[0],
            )
        expects_ack = self.source.consumer.get("config", {}).get("ack_policy") != "none"
        self.must(
            self.settled(job),
            misconception={"never_acks": expects_ack and not self.store.lacks_any(self.jobs)},
            sentence=f"{job} was never acknowledged",
            at=self.delivery(job),
        )
        self.happens(self.after_traffic(lambda: not self.store.lacks_any(self.jobs)))
        fault = self.fault()
        if fault and self.delivered(job) > 1 and not self.store.lacks_any(self.jobs):
            self.run.unknown(f"{job} was redelivered before your ack arrived, probably on a busy machine; run it again")
        self.must(not fault, misconception="", sentence=f"{job} was acknowledged, and {fault}", at=self.settlement(job))

    @situation("several orders for one account", requirement=3)
    def backlog(self) -> None:
        """Find the mistakes that would lose an order in the next cases for another reason than its redelivery."""
        self.account = self.store.names[0]
        backlog = self.more(3)
        self.story(*map(str, backlog))
        self.publish(*backlog)
        self.next_worker()
        self.wait_for(*backlog)
        sent = self.said(self.worker, "command", "ack")
        for event in itertools.takewhile(lambda event: not _is_write(event), sent):
            for job in backlog:
                self.must(
                    event.kind != "ack" or job.body not in event.bodies,
                    misconception="ack_before_work",
                    sentence=f"{job} was acknowledged before its account was updated, so a crash would lose it",
                    at=event,
                )
        self._must_have_billed_backlog(backlog, self.events)

    def _must_have_billed_backlog(self, backlog: Sequence[Job], events: Sequence[WireEvent]) -> None:
        writes = [event for event in events if event.kind == "command" and event.concerns(["$KV.accounts."])]
        are_all_written = not _has_conflict(events) and all(
            any(one.concerns([str(job)]) for one in writes) for job in backlog
        )
        is_unconditional = any(not one.headers for one in writes)
        is_overwritten = are_all_written and is_unconditional and self.store.lacks_any(self.jobs)
        self.must_be_right(
            misconception="ignores_the_revision" if is_overwritten else "",
            what="several orders were in the stream when your consumer started",
        )

    @situation("an order that is redelivered after another process crashed", requirement=3)
    def redelivered_after_crash(self) -> None:
        self.old_job_is_redelivered(newer=0, skipped="trusts_redelivered")

    @situation("an order that is redelivered after newer orders", requirement=3)
    def redelivered_out_of_order(self) -> None:
        self.account = self.run.random.choice(self.store.names)
        self.old_job_is_redelivered(newer=2, skipped="high_water_mark", overwritten="ignores_the_revision")

    @starts_lane(setup=bill_first_order)
    @situation("a crash before the account is updated", requirement=3)
    def killed_before_update(self) -> None:
        earlier = list(self.jobs)
        self.killed_before_its_effect(
            2, lost_one="ack_before_work", never_acknowledged="never_acks", skipped_redelivery="trusts_redelivered"
        )
        repeated = [job for job in earlier if self.delivered(job, to=self.worker)]
        what = f"after a restart, your consumer received {len(repeated)} orders that it had already acknowledged"
        self.must(
            not repeated,
            misconception="fresh_durable_name",
            sentence=what,
            expected="delivery resumes at the first unacknowledged order",
            at=self.delivery(*repeated),
        )
        name = self.source.consumer["config"].get("durable_name")
        self.must(
            name == "billing",
            misconception="",
            sentence="your consumer is not the durable consumer `billing`",
            expected="billing",
            got=name,
            at=("-> NATS", "CONSUMER.", "CREATE"),
            requirement=1,
        )

    @situation("a crash between the update and the ack", requirement=3)
    def killed_before_ack(self) -> None:
        self.killed_after_its_effect(deduplicated_in_memory="remembers_in_memory", applied_twice="not_idempotent")

    @situation("a crash after each write", requirement=3)
    def killed_between_writes(self) -> None:
        self.killed_between_its_changes(not_atomic="mark_and_effect_in_two_steps")

    @situation("an order that is published twice", requirement=4)
    def order_duplicated(self) -> None:
        self.job_is_duplicated(
            self.jobs[-1],
            misconception="sequence_as_identity",
            what="the shop published its latest order a second time",
        )
        self.account = _account(self.jobs[0])
        self.many_jobs_pass(ORDERS_BETWEEN_DUPLICATES)
        with contextlib.suppress(ChildEnded):  # Only a later stage requires an idle consumer to keep running.
            self.drivers.skip(self.worker, ALMOST_AN_HOUR_S)
        self.wait_until_recovered()
        self.old_jobs_are_duplicated(
            misconception="remembers_only_the_last", what="the shop published old orders a second time"
        )
        self.new_jobs_are_duplicated(*self._varied_orders())

    def _write_for_duplicate(self, job: Job, following: Job) -> WireEvent | None:
        """Return the write to the account of `job` that precedes the one for `following`, if there is one."""
        subject = f"$KV.accounts.{_account(job)}"
        writes = [event for event in self.events if event.kind == "command" and event.words == (subject,)]
        return next((event for event in writes[:-1] if not event.concerns([str(following)])), None)

    @situation("an update that the server rejects", requirement=8)
    def update_rejected(self) -> None:
        self.store_rejects_write(self.store.set_full, refusal=REFUSAL)

    @situation("a delayed write from a crashed process", requirement=5)
    def write_delayed_past_crash(self) -> None:
        # Prefer an account without a long history.
        self.account = min(self.store.names, key=[*map(_account, self.jobs)].count)
        self.late_writes_arrive(applied_twice="not_idempotent", unconditional="ignores_the_revision")

    @starts_lane()
    @situation("an existing order that is slow to price", requirement=6)
    def pricing_outlasts_ack_wait(self) -> None:
        """Require the order to be priced only once, since no process crashes."""
        job = self.next_job()
        self.publish(job)
        self.next_worker()

        def pricings() -> int:
            return len(self.worker.heard("pricing"))

        self.until(lambda: pricings() or self.settled(job), what=f"{job} to be priced", requirement=1)
        self.must_bound_ack_wait(misconception="work_longer_than_ack_wait")
        config = self.source.consumer["config"]
        extended = self.job_outlasts_ack_wait(
            job, ACK_WAIT_S, acknowledged_early="ack_before_work", never_acknowledged="never_acks"
        )
        self.worker.sync()
        if extended and self.delivered(job) > 1 and pricings() > 1:
            self.run.unknown(TOO_LATE)
        what = f"price() took longer than the ack wait, and {job} was priced {pricings()} times"
        self.must(
            pricings() == 1,
            misconception={"work_longer_than_ack_wait": self.delivered(job) > 1},
            sentence=what,
            expected="once",
            at=call_in(self.worker, self.worker.heard("pricing")[-1]) if pricings() else None,
        )
        chosen = config.get("ack_wait") != 30e9 or any(event.name == "in_progress" for event in self.events)
        self.must(
            chosen,
            misconception="work_longer_than_ack_wait",
            sentence="your consumer uses the default ack wait of 30 s",
            expected="ack_wait_s",
            at=("-> NATS", "CONSUMER.", "CREATE"),
        )
        self._must_price_backlog_once()

    def _must_price_backlog_once(self) -> None:
        """Require that the orders which a consumer has prefetched are not priced again after a slow one."""
        backlog = self.more(3)
        earlier = len(self.wire.events)
        extended = self.jobs_wait_behind_slow_job(backlog)
        self.worker.sync()
        events = self.wire.events[earlier:]
        priced = [event["id"] for event in self.worker.heard("pricing")]
        # A consumer that bills orders concurrently may price one again because its write has met a conflict.
        has_conflict = _has_conflict(events)
        for job in backlog:
            times = priced.count(str(job))
            is_repeated = times > 1 and self.delivered(job) > 1
            if is_repeated and extended and not has_conflict:
                self.run.unknown(TOO_LATE)
            self.must(
                extended or not is_repeated,
                misconception="work_longer_than_ack_wait" if job == backlog[0] else "neglects_fetched_messages",
                sentence=f"{job} waited in your process during a slow price() call, and was priced {times} times",
                expected="once",
                at=f": price({job})",
            )
        self._must_have_billed_backlog(backlog, events)

    @situation("a period with no orders", requirement=7)
    def stream_is_idle(self) -> None:
        """End the lane, because the server still serves the pull requests that have timed out in the client."""
        if not self.workers_started:  # This case has been selected alone.
            self.bill_first_order()
        self.drivers.must_outlast_idle_hour(self.worker, misconception="silence_ends_it")
        self.process(*self.more())

    # ---------------------------------------------------------------- workers and orders

    def start(self, who: str, queue: str) -> Child:
        return self.drivers.connect(who, run_billing, is_open=not self.starts_blocked)

    def publish(self, *jobs: Job, queue: str = "") -> None:
        for account, orders in itertools.groupby(jobs, key=_account):
            super().publish(*orders, queue=f"orders.{account}")

    def draw(self) -> Job:
        number = len(self.jobs)
        price = 1 << min(number, DISTINCT_PRICES)
        name = f"order-{self.run.random.randrange(10, 100)}{number:02}"
        return _order(name, self.account or self.run.random.choice(self.store.names), price)

    def _varied_orders(self) -> list[Job]:
        """Add and return orders for every account: one is free, and the ID of another is a prefix of an earlier ID."""
        earlier = self.jobs[0]
        orders = [_order(f"same-price-{name}", name, _price(earlier)) for name in self.store.names]
        orders.append(_order(str(earlier)[:-1], _account(earlier), 3))
        orders.append(_order("free", _account(earlier), 0))
        self.jobs += orders
        return orders

    def must_be_right(self, misconception: str, what: str, at: Proof = None, *, requirement: Cited = "") -> None:
        """Require the right totals, and do not blame double billing when a total is too low."""
        if misconception in BOOKED_TWICE and self.store.lacks_any(self.jobs):
            misconception = ""
        super().must_be_right(misconception, what, at, requirement=requirement)


def _has_conflict(events: Sequence[WireEvent]) -> bool:
    return any(event.kind == "reply" and event.concerns([REFUSAL]) for event in events)


def _is_write(event: WireEvent) -> bool:
    return event.kind == "command" and event.words[0].startswith("$KV.")


def _order(name: str, account: str, price: int) -> Job:
    order = {"id": name, "account": account, "items": [price - price // 2, price // 2]}
    return Job(json.dumps(order).encode(), (name, account))


def _account(job: Job) -> str:
    return job.marks[1]


def _price(job: Job) -> int:
    return sum(json.loads(job.body)["items"])


def _sum_of(account: str, jobs: Sequence[Job]) -> int:
    return sum(_price(job) for job in jobs if _account(job) == account)
