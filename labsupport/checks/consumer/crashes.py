"""Provide the shared test cases in which a consumer is killed with SIGKILL."""

from __future__ import annotations

import functools
from collections.abc import Sequence

from labsupport.checks.consumer.base import (
    ACKNOWLEDGED,
    APPLIED_ONCE,
    LATE_WRITE_S,
    LOCK_WAIT_S,
    MAX_UNACKED,
    NOT_LOST,
    PREFETCH_LIMITED,
    ConsumerStage,
    Job,
)
from labsupport.checks.run import Misconception
from labsupport.observe.wiretap import Stop


class CrashCases(ConsumerStage):
    """The test cases in which the worker crashes before, during and after its work on a job."""

    def killed_before_its_effect(
        self,
        count: int,
        *,
        lost_many: Misconception = "",
        lost_one: Misconception = "",
        prefetched_too_many: Misconception = "",
        never_acknowledged: Misconception = "",
        skipped_redelivery: Misconception = "",
        tests_prefetch: bool = True,
    ) -> None:
        """Kill the worker before its first write. All jobs must return to the queue, and a new worker must apply them.

        Args:
            count: The number of jobs to publish.
            lost_many: Several jobs were lost, and the worker had asked for automatic acknowledgements.
            lost_one: The job in progress was lost, because it was acknowledged too early.
            prefetched_too_many: The worker held more than `MAX_UNACKED` jobs.
            never_acknowledged: The new worker applied a job but did not acknowledge it.
            skipped_redelivery: The new worker skipped only jobs that had been delivered before.
            tests_prefetch: Pass False if a later stage tests the limit of `MAX_UNACKED`.
        """
        batch = self.more(count)
        self.story(*batch[0].marks)
        stop = self._hold_command_for(batch)
        self.publish(*batch)
        if not self.workers_started:
            self.next_worker()
        self.until(lambda: stop.reached, what="the worker to send its first job to the store", requirement=ACKNOWLEDGED)
        job = next(job for job in batch if stop.event.concerns(job.marks))
        self.about = job.marks
        prefetched = count - self.source.waiting(self.queue)

        self.kill(self.worker, stop, f"the worker's command for {job} never reaches the store")

        queued = self.source.waiting(self.queue)
        self.wire.note(
            f"check: {prefetched} of {count} jobs had been delivered to the worker; the queue now holds {queued}"
        )
        lost = count - queued
        expected = f"all {count} jobs are back in the queue"
        self.must(
            lost < 2,
            misconception={lost_many: any("no_ack" in event.text for event in self.wire.events if event.sent)},
            sentence=(
                f"{lost} jobs were lost: the worker was killed before it applied any job, but the broker had already "
                "removed them from the queue"
            ),
            expected=expected,
            got=queued,
            at=self.last_sent("ack") or self.last_sent(about="Basic.Consume"),
            requirement=NOT_LOST,
        )
        self.must(
            not lost,
            misconception=lost_one,
            sentence=(
                f"{job} was lost: the worker acknowledged it and was then killed before the write reached the store"
            ),
            expected=expected,
            got=queued,
            at=self.settlement(job),
            requirement=NOT_LOST,
        )
        if tests_prefetch:
            self._must_have_prefetched_few(prefetched, count, prefetched_too_many)
        redelivered = [job for job in batch if self.delivered(job)]
        self.next_worker()
        self._must_settle_all(batch, never_acknowledged)
        self._must_have_applied_all(batch, redelivered, skipped_redelivery)
        self.must_be_right("", "every job was delivered and acknowledged, but the store is wrong")

    def _must_have_prefetched_few(self, prefetched: int, count: int, prefetched_too_many: Misconception) -> None:
        self.must(
            prefetched <= MAX_UNACKED,
            misconception=prefetched_too_many,
            sentence=f"one worker prefetched {prefetched} of {count} jobs before it had finished any of them",
            expected=f"at most {MAX_UNACKED}",
            got=prefetched,
            at=self.last_sent(about="Basic.Qos") or self.last_sent(about="Basic.Consume"),
            requirement=PREFETCH_LIMITED,
        )

    def _must_settle_all(self, batch: Sequence[Job], never_acknowledged: Misconception) -> None:
        if all(self.happens(functools.partial(self.settled, job)) for job in batch):
            return
        unsettled = [job for job in batch if not self.settled(job)]
        job = next((job for job in unsettled if self.has(job)), unsettled[0])
        self.about = job.marks
        is_applied = self.has(job)
        if is_applied:
            sentence = f"{job} was applied to the store but never acknowledged"
        else:
            sentence = f"{job} was never applied to the store"
        self.must(
            False,
            misconception={never_acknowledged: is_applied},
            sentence=sentence,
            expected="every job is applied and acknowledged",
            got=sentence,
            at=self.delivery(job),
            requirement=ACKNOWLEDGED,
        )

    def _must_have_applied_all(
        self, batch: Sequence[Job], redelivered: Sequence[Job], skipped_redelivery: Misconception
    ) -> None:
        missing = [job for job in batch if not self.has(job)]
        if not missing:
            return
        self.about = missing[0].marks
        refused = any(missing[0].body in event.bodies for event in self.said(self.worker, "refuse"))
        sentence = f"{missing[0]} was {'rejected' if refused else 'acknowledged'}, but its result is not in the store"
        only_redeliveries = all(job in redelivered for job in missing)
        if len(redelivered) > max(len(missing), MAX_UNACKED):
            only_redeliveries = False  # Without a prefetch limit, a job that is skipped for any reason is a redelivery.
        if only_redeliveries:
            sentence += "; the job was a redelivery that no worker had applied yet"
        self.must(
            False,
            misconception={skipped_redelivery: only_redeliveries},
            sentence=sentence,
            expected="every job is applied",
            at=self.settlement(missing[0]),
            requirement=NOT_LOST,
        )

    def killed_after_its_effect(
        self, *, deduplicated_in_memory: Misconception = "", applied_twice: Misconception = ""
    ) -> None:
        """Kill the worker after it has applied a job, but before the broker receives the acknowledgement.

        The next worker must not apply the job again.

        Args:
            deduplicated_in_memory: A new process applied the job again, but it recognized a further duplicate.
            applied_twice: Even the same process applied the job again.
        """
        job = self.next_job()
        held = self.publish_and_hold(job, "ack")
        self.kill(self.worker, held, f"the acknowledgement of {job} never reaches the broker")
        self.next_worker()
        self._wait_for_redelivery(job)
        if fault := self.fault():
            repeated_write = self.last_sent("command", about=job.marks[-1], by=self._names[self.worker])
            self.wire.note(f"check: publishes {job} again, for the same worker process")
            self.publish(job)
            self.happens(lambda: self.settled(job, times=2))
            name = deduplicated_in_memory if self.fault() == fault else applied_twice
            self.must(
                False,
                misconception={name: not self.store.has_too_little(self.jobs)},
                sentence=f"{job} was redelivered after it had been applied, and the store is now wrong: {fault}",
                expected="the job is applied exactly once",
                got=fault,
                at=repeated_write,
                requirement=APPLIED_ONCE,
            )

    def killed_between_its_changes(self, *, not_atomic: Misconception = "") -> None:
        """Kill the worker at each step of a job, and require that the next worker leaves the store right.

        A crash leaves only the worker's writes and its acknowledgement behind. So the worker is killed at each message
        before which these have changed. The two cases above cover its first message and the acknowledgement itself.

        Args:
            not_atomic: The misconception to report if the worker was killed between two writes.
        """
        tried = {(0, False)}
        version = self.version()
        for job, held in self.each_step("command", "publish"):
            self.settles(functools.partial(self._earlier_commands_are_answered, held), what="the store to respond")
            writes = self.version() - version
            is_acknowledged = bool(self.settlement(job))
            if (writes, is_acknowledged) in tried:
                held.release()
                self.wait_for(job)
                self.within(LATE_WRITE_S, lambda: not self.fault())
            else:
                tried.add((writes, is_acknowledged))
                self._crash_at(job, held, not_atomic if writes else "")
            version = self.version()

    def _crash_at(self, job: Job, held: Stop, not_atomic: Misconception) -> None:
        killed = self.worker
        self.kill(killed, held, "its earlier messages have arrived, but this one never does")
        is_gone = self.settlement(job) and not self.source.waiting(self.queue)
        if is_gone:
            self.must_be_right(
                "",
                f"the worker acknowledged {job}, and was killed before it had finished its writes",
                at=self.settlement(job),
                requirement=ACKNOWLEDGED,
            )
            self.time_passes()  # The worker may have held a lock.
        self.next_worker()
        if not is_gone:
            has_expired_keys = self._wait_for_redelivery(job)
            when = "between two writes for" if not_atomic else "while it was processing"
            self.must_be_right(
                "" if has_expired_keys else not_atomic,
                f"the worker was killed {when} {job}, and the redelivery left the store wrong",
                at=killed,
            )

    def _wait_for_redelivery(self, job: Job) -> bool:
        """Wait until a new worker has settled `job`. Return whether keys had to expire first, such as a lock."""
        self.until(lambda: self.delivered(job, to=self.worker), what=f"{job} to be redelivered", requirement=NOT_LOST)
        self.within(LOCK_WAIT_S, lambda: self.settled(job) or self._is_blocked(self.worker))
        if self.settled(job) or not self.time_passes():
            self.wait_for(job)
            return False
        self.wait_for_recovery(job)  # On a busy machine, the worker's own lock may have expired.
        self.wait_until_recovered()
        return True

    def _earlier_commands_are_answered(self, held: Stop) -> bool:
        kinds = [event.kind for event in self.wire.events if event.who == held.event.who and event is not held.event]
        return held.event.kind != "command" or kinds.count("command") == kinds.count("reply")
