"""Provide the base class of checks for JetStream consumers, with the test cases that are specific to JetStream."""

from __future__ import annotations

import time
from collections.abc import Sequence

from labsupport.checks.consumer import Consumer, Job
from labsupport.checks.consumer.base import ACKNOWLEDGED, APPLIED_ONCE, NOT_LOST
from labsupport.checks.nats.commands import NatsDrivers
from labsupport.checks.nats.jetstream import Streams
from labsupport.checks.nats.server import lent
from labsupport.checks.run import Misconception
from labsupport.checks.stage import SERVERS_S, Stage
from labsupport.observe.wiretap import Stop, WireEvent
from labsupport.observe.wiretap.narrators.fields import compact
from labsupport.observe.wiretap.narrators.nats import in_seconds
from labsupport.services.probes import nats as wire_nats

# A check postpones a message's redelivery by this many seconds, so that it does not happen in the current test case.
LONG_DELAY_S = 60
SLOW_JOB_ACK_WAITS = 3.5  # A slow job lasts for this many ack waits, because a consumer may extend only the first.
MAX_OUTLASTED_S = 10.0  # A slow job or a backlog outlasts the ack wait that the consumer has chosen, up to this length.
MAX_ACK_WAIT_S = 3600  # The check forces each redelivery after a crash, so it compares the setting with this bound.
SHOWN_SETTINGS = (
    *("durable_name", "filter_subject", "deliver_policy"),
    *("ack_policy", "ack_wait", "backoff", "max_deliver"),
)
NOT_OVERWRITTEN = "no update is overwritten"  # This is cited like the phrases in `consumer.base`.


class StreamConsumer(Consumer):
    """The base class of checks for a consumer that takes its jobs from a JetStream stream.

    Start the driver with `drivers.connect`. It must use `obeying` and offer two commands: after "shut", the processing
    of a job blocks until "open".

    Attributes:
        stream: The name of the stream, which a subclass sets.
        subjects: The subjects that the stream stores, which a subclass sets.
        starts_blocked: Whether the next worker must start as after "shut". `start` reads it.
    """

    stream: str
    subjects: str
    source: Streams
    starts_blocked = True

    def begin(self) -> None:
        url, client = self._open.enter_context(lent(self.run))
        self.drivers = NatsDrivers(self, url)
        self.source = Streams(self.wire, client, self.stream, self.subjects)

    def next_worker(self) -> None:
        super().next_worker()
        self.starts_blocked = False

    def round_trip(self) -> None:
        self.source.client.echo()

    def facts(self) -> list[str]:
        """Return diagnostic lines of text to show in a failing verdict.

        They list the errors of the NATS client, the settings of the learner's JetStream consumer, and what
        the database contains.
        """
        config = in_seconds(self.source.consumer.get("config", {}))
        settings = ", ".join(f"{name} {compact(config[name])}" for name in SHOWN_SETTINGS if name in config)
        return [*self.drivers.callback_errors(), f"your consumer: {settings}", *super().facts()]

    def job_outlasts_ack_wait(
        self,
        job: Job,
        ack_wait_s: float,
        *,
        acknowledged_early: Misconception = "",
        acknowledged_automatically: Misconception = "",
        never_acknowledged: Misconception = "",
    ) -> bool:
        """Test a slow job: block it for longer than JetStream's redelivery timeout (the ack wait), then let it finish.

        Args:
            job: The job whose processing is blocked.
            ack_wait_s: The ack wait that the learner's code was given.
            acknowledged_early: The consumer acknowledged the job before writing its result.
            acknowledged_automatically: The server did not wait for an acknowledgement.
            never_acknowledged: The consumer finished the job but did not acknowledge it.

        Returns:
            Whether the consumer extended the ack wait in time, so that no redelivery should have happened.
        """
        slow_s = SLOW_JOB_ACK_WAITS * ack_wait_s
        if ack_wait_s < self._ack_wait_s() <= MAX_OUTLASTED_S:
            ack_wait_s = self._ack_wait_s()
            slow_s = max(slow_s, ack_wait_s + 1)
        self.wire.show(f"check: the processing of {job} takes longer than the ack wait of {ack_wait_s:g} s")
        slow_job_over = time.monotonic() + slow_s
        extended = False

        def is_decided() -> bool:
            nonlocal extended
            extended = time.monotonic() > slow_job_over and self._extends_ack_wait(job, ack_wait_s)
            return extended or self.settled(job) or self.delivered(job) > 2

        self.happens(is_decided, silence_s=max(self.silence_s, slow_s + 1))
        if self.delivered(job) > 2:  # On a busy machine, this can happen although the consumer reports its progress.
            extended = self._extends_ack_wait(job, ack_wait_s)
        self.must(
            not self.settled(job),
            misconception=acknowledged_early,
            sentence=f"{job} was acknowledged before it was processed",
            at=self.settlement(job),
            requirement=ACKNOWLEDGED,
        )
        self.must(
            self.source.waiting(self.queue),
            misconception=acknowledged_automatically,
            sentence=f"{job} is still being processed, but the server already treats it as acknowledged",
            expected="the message stays pending until your code acknowledges it",
            at=self.delivery(job),
            requirement=ACKNOWLEDGED,
        )
        if not extended and self.delivered(job) == 1:
            self._redeliver_overdue(job)
        deliveries = self.delivered(job)
        self.drivers.command(self.worker, "open")
        self.happens(lambda: self.settled(job, times=deliveries) or self.delivered(job) > deliveries + 1)
        self.must(
            self.settled(job),
            misconception=never_acknowledged,
            sentence=f"{job} was processed but never acknowledged, so the server keeps redelivering it",
            at=self.delivery(job),
            requirement=ACKNOWLEDGED,
        )
        first = self.said(self.worker, "command", "ack", "refuse")[0]
        self.must(
            first.kind == "command",
            misconception=acknowledged_early,
            sentence=f"{job} was acknowledged before its result was written to the store",
            at=first,
            requirement=ACKNOWLEDGED,
        )
        return extended

    def must_bound_ack_wait(self, misconception: Misconception = "") -> None:
        """Require an ack wait of at most an hour for every delivery. Each delay in `backoff` is the ack wait of one."""
        config = self.source.consumer["config"]
        longest_s = max([config.get("ack_wait", 0), *config.get("backoff", ())]) / 1e9
        setting = "a delay in `backoff`" if config.get("backoff") else "an ack wait"
        self.must(
            longest_s <= MAX_ACK_WAIT_S,
            misconception=misconception,
            sentence=f"your consumer has {setting} of {longest_s:,.15g} s, "
            "so a message that is in flight at a crash can wait that long for its redelivery",
            expected=f"at most {MAX_ACK_WAIT_S:,} s (nats-py takes seconds)",
            got=f"{longest_s:,.15g} s",
            at=("-> NATS", "CONSUMER.", "CREATE"),
            requirement="The ack wait, and each delay in `backoff`, must be at most an hour.",
        )

    def _extends_ack_wait(self, job: Job, ack_wait_s: float) -> bool:
        """Return whether the consumer keeps JetStream from redelivering a job that takes longer than `ack_wait_s`.

        It can send `in_progress` often enough, or configure a much longer ack wait.
        """
        deliveries = [event for event in self.events if event.kind == "deliver" and job.body in event.bodies]
        # Count only the `in_progress` messages for the job's first delivery. A consumer that sends just one per
        # delivery does not prevent redeliveries.
        related = [event for event in self.events if deliveries and event.reply == deliveries[0].reply]
        offsets_s = [event.at - deliveries[0].at for event in related if event.name == "in_progress"]
        is_frequent = len(offsets_s) > 1 and offsets_s[-1] / len(offsets_s) < ack_wait_s
        is_ongoing = is_frequent and time.monotonic() - deliveries[0].at - offsets_s[-1] < ack_wait_s
        return is_ongoing or self._ack_wait_s() > 2 * ack_wait_s

    def _ack_wait_s(self) -> float:
        return self.source.consumer["config"].get("ack_wait", 0) / 1e9

    def _redeliver_overdue(self, job: Job) -> None:
        """Make sure that the server redelivers a job whose ack wait has passed, as it does for a push consumer anyway.

        A pull consumer's late acknowledgement races with its next pull request, so the check sends one on its behalf.
        """
        pulls = [event for event in self.wire.events if event.words[:1] and ".MSG.NEXT." in event.words[0]]
        if pulls:
            self.wire.show("check: the ack wait has passed; requests the next message on behalf of your consumer")
            self.source.client.publish(pulls[-1].words[0], b'{"batch": 1}', pulls[-1].reply)
            self.until(lambda: self.delivered(job) > 1, what=f"{job} to be redelivered")

    def jobs_wait_behind_slow_job(self, jobs: Sequence[Job]) -> bool:
        """Block the first of several jobs for longer than the ack wait, and then let the worker finish all of them.

        Return whether the worker extended the ack wait of every job that it had received, including prefetched ones.
        """
        self.kill(self.worker, None, "several jobs arrive before the next process starts")
        self.story(*map(str, jobs))
        self.publish(*jobs)
        self.starts_blocked = True
        self.next_worker()
        # A worker that receives finished jobs again is blocked by the first of those. Another test case explains that.
        self.until(
            lambda: any(self.delivered(job, to=self.worker) for job in self.jobs), what=f"{jobs[0]} to be delivered"
        )
        neglected = []
        if (ack_wait_s := self._ack_wait_s()) <= MAX_OUTLASTED_S:
            self.drivers.command(self.worker, "flush")
            received = [job for job in jobs if self.delivered(job)]
            if len(received) > 1:
                self.wire.show(f"check: the processing of {jobs[0]} takes longer than the ack wait")
                self.sleep(2 * ack_wait_s)
                self.drivers.command(self.worker, "flush")  # An `in_progress` that is due has now been sent.
                extended = [body for event in self.events if event.name == "in_progress" for body in event.bodies]
                neglected = [job for job in received if job.body not in extended]
        if neglected and all(self.delivered(job) == 1 for job in received):
            self._redeliver_overdue(neglected[0])
        self.drivers.command(self.worker, "open")
        self.wait_for(*jobs)
        self.process(*self.more())  # The worker receives any redeliveries before this job.
        return not neglected

    def _can_overtake(self) -> bool:
        """Return whether the server can deliver a newer job while an older one is unacknowledged."""
        return self.source.consumer["config"]["max_ack_pending"] != 1

    def _crash_and_postpone(self, job: Job, held: Stop | None, why: str, after_s: int) -> WireEvent:
        """Kill the worker, and let the server redeliver `job` in `after_s` seconds. Return the job's first delivery."""
        Stage.kill(self, self.worker, held, why)
        self.settles(lambda: not self.source.is_attached(), what="the server to notice the crash")
        delivery = _first_delivery(job, self.events)
        self.source.give_back(delivery, after_s)
        return delivery

    def late_writes_arrive(self, *, applied_twice: Misconception = "", unconditional: Misconception = "") -> None:
        """Kill a worker while a write is in flight, and deliver that write while its replacement is running.

        The write arrives between the replacement's read and its write, for a newer job and for the same job, and also
        after both jobs are finished. This is repeated with each write of a job.

        Args:
            applied_twice: The store is wrong after both processes have written the same job.
            unconditional: A write without an expected revision has erased another job.
        """
        timings = [self._arrives_during_same_job, self._arrives_after_newer_job]
        if self._can_overtake():
            timings.insert(0, self._arrives_during_newer_job)
        for arrives in timings:
            for old, late in self.each_step("command"):
                arrives(old, late, applied_twice if arrives == self._arrives_during_same_job else unconditional)

    def _crash_during_write(self, old: Job, late: Stop, after_s: int = 0) -> WireEvent:
        self.wire.show(f"check: keeps the write for {old}, to deliver it after the crash")
        return self._crash_and_postpone(old, late, f"its write for {old} is still in flight", after_s)

    def _hold_replacement(self, job: Job, late: WireEvent) -> Stop:
        """Start a new worker, and hold back its write for `job` to the key of `late`, or else its acknowledgement."""
        deliveries = self.delivered(job)

        def is_rival(event: WireEvent) -> object:
            is_step = event.kind in ("ack", "refuse") or (event.kind == "command" and event.words == late.words)
            # On a busy machine, the worker may first repeat its write for an earlier job.
            return is_step and event.who != late.who and self.delivered(job) > deliveries

        held = self.wire.stop_at(is_rival)
        self.next_worker()
        self.until(lambda: held.reached, what=f"the consumer to send {job} to the store", requirement=NOT_LOST)
        return held

    def _deliver_late(self, old: Job, late: WireEvent) -> None:
        """Send a crashed worker's write on the check's own connection.

        The worker's connection cannot stay open for this, because a push consumer would remain bound to it.
        """
        response = self.source.client.request(late.words[0], late.bodies[0], late.headers)
        outcome = "rejects" if b'"error"' in response else "accepts"
        self.wire.note(f"check: the delayed write for {old} reaches the store, which {outcome} it")

    def _arrives_during_newer_job(self, old: Job, late: Stop, unconditional: Misconception) -> None:
        delivery = self._crash_during_write(old, late, LONG_DELAY_S)
        earlier = list(self.jobs)
        (new,) = self.more()
        self.about = (*old.marks, *new.marks)
        self.publish(new)
        held = self._hold_replacement(new, late.event)
        was_missing = self.store.fault(earlier)
        self._deliver_late(old, late.event)
        is_applied = was_missing and not self.store.fault(earlier)
        version = self.version()
        held.release()
        self.wait_for_recovery(new)
        what = f"a crashed consumer's delayed write for {old} arrived while its replacement was processing {new}"
        if is_applied:  # Look now, because the redelivery would hide that this update was overwritten.
            has_written = self.version() != version
            self.must_be_right(
                unconditional if has_written and not held.event.headers else "",
                what,
                at=held.event,
                requirement=NOT_OVERWRITTEN if has_written and self.store.lacks_any(self.jobs) else APPLIED_ONCE,
            )
        self.source.give_back(delivery)
        if not self.settlement(old):
            self.wait_for_recovery(old)
        self.must_be_right("", what, requirement=APPLIED_ONCE)

    def _arrives_during_same_job(self, old: Job, late: Stop, applied_twice: Misconception) -> None:
        self._crash_during_write(old, late)
        held = self._hold_replacement(old, late.event)
        self._deliver_late(old, late.event)
        held.release()
        self.wait_for_recovery(old)
        self.must_be_right(
            applied_twice,
            f"a crashed consumer's delayed write for {old} arrived while its replacement was processing that job",
            requirement=APPLIED_ONCE,
        )

    def _arrives_after_newer_job(self, old: Job, late: Stop, unconditional: Misconception) -> None:
        self._crash_during_write(old, late)
        (new,) = self.more()
        self.about = (*old.marks, *new.marks)
        self.publish(new)
        self.next_worker()
        self.wait_for(old, new)
        self.must_be_right("", f"{old} was redelivered after a crash", requirement=APPLIED_ONCE)
        self._deliver_late(old, late.event)
        self.must_be_right(
            "" if late.event.headers else unconditional,
            f"a crashed consumer's delayed write for {old} arrived after its replacement had finished {new}",
            at=late.event,
            requirement=NOT_OVERWRITTEN,
        )

    def old_job_is_redelivered(self, newer: int, *, skipped: Misconception, overwritten: Misconception = "") -> None:
        """Test a late redelivery: a consumer receives a job and crashes without acknowledging it.

        That job is redelivered to the learner's worker after the worker has finished newer jobs.

        Args:
            newer: The number of newer jobs.
            skipped: The worker never wrote the redelivered job to the store.
            overwritten: The worker wrote the job, but the store is wrong anyway.
        """
        if newer and not self.reached("newer jobs overtake an older one", self._can_overtake()):
            return
        is_shareable = self._can_overtake() and "deliver_subject" not in self.source.consumer["config"]
        lose_delivery = self._second_consumer_crashes if is_shareable else self._worker_crashes
        old, delivery = lose_delivery(newer)
        self.source.give_back(delivery)
        self.wait_for(old)
        was_written = any(event.kind == "command" and event.concerns([str(old)]) for event in self.events)
        self.must_be_right(
            overwritten if self.has(old) or was_written else skipped,
            f"{old} was redelivered after the consumer that first received it had crashed",
            at=None if was_written else self.settlement(old),
        )

    def _worker_crashes(self, newer: int) -> tuple[Job, WireEvent]:
        """Kill the worker during a job, and let the next finish newer jobs. Return the job and its delivery."""
        old, *later = self.more(1 + newer)
        self.story(str(old))
        self.drivers.command(self.worker, "shut")
        self.publish(old)
        self.until(lambda: self.delivered(old), what=f"{old} to be delivered")
        delivery = self._crash_and_postpone(old, None, f"it is processing {old}", LONG_DELAY_S)
        self.next_worker()
        if later:
            self.publish(*later)
            self.wait_for(*later)
        return old, delivery

    def _second_consumer_crashes(self, newer: int) -> tuple[Job, WireEvent]:
        """Do the same as `_worker_crashes` without a restart, by taking the job as a second pull consumer."""
        busy, old, *later = self.more(2 + newer)
        self.story(str(old))
        self.drivers.command(self.worker, "shut")
        self.publish(busy)
        self.until(lambda: self.delivered(busy), what=f"{busy} to be delivered")
        # The worker is blocked on the job `busy`. Postpone that job's redelivery, so that the next pull request
        # receives the job `old` instead.
        self.source.give_back(_first_delivery(busy, self.events), after_s=LONG_DELAY_S)
        self.publish(old)
        self._deliver_to_crashing_consumer(old)
        delivery = _first_delivery(old, self.wire.events)
        # Postpone the redelivery of the job `old` only if the crashing consumer received it. The learner's worker may
        # have prefetched that job instead.
        if delivery.who != self._names[self.worker]:
            self.source.give_back(delivery, after_s=LONG_DELAY_S)
        self.publish(*later)
        self.drivers.command(self.worker, "open")
        self.wait_for(busy, *later)
        return old, delivery

    def _deliver_to_crashing_consumer(self, job: Job) -> None:
        """Simulate a consumer that crashes: pull messages until `job` is delivered, then disconnect without an ack."""
        who = "a consumer that crashes"
        pull_subject = f"$JS.API.CONSUMER.MSG.NEXT.{self.source.stream}.{self.source.consumer['name']}"
        pulls = 0

        def pull_until_delivered() -> int:
            nonlocal pulls
            received = sum(event.kind == "deliver" and event.who == who for event in self.events)
            deliveries = self.delivered(job)
            if not deliveries and received == pulls:  # On a busy machine, another job may be redelivered first.
                pulls += 1
                connection.publish(pull_subject, b'{"batch": 1}', "taken")
            return deliveries

        with wire_nats.NatsConnection(self.wire.relay(self.drivers.url, who, is_own=True), SERVERS_S) as connection:
            connection.subscribe("taken")
            self.settles(pull_until_delivered, what=f"{job} to be delivered")
        if _first_delivery(job, self.wire.events).who == who:
            self.wire.show(f"check: another consumer receives {job}, and crashes before it has processed it")


def _first_delivery(job: Job, events: list[WireEvent]) -> WireEvent:
    return next(event for event in events if event.kind == "deliver" and job.body in event.bodies)
