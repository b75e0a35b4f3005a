"""Provide the shared test cases in which a consumer receives SIGTERM."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Sequence

from labsupport.checks.consumer.base import MAX_UNACKED, NOT_LOST, PREFETCH_LIMITED, Job
from labsupport.checks.consumer.duplicates import DuplicateCases
from labsupport.checks.run import Misconception
from labsupport.observe.child import Child, ChildEnded

# A worker must exit within this time after SIGTERM. One that polls the broker may take seconds to notice it.
SHUTDOWN_TIMEOUT_S = 10.0
# The test case that sends SIGTERM waits at most this long, in total, for the broker to refill the worker's prefetch
# buffer.
REFILL_TIMEOUT_S = 5.0


class ShutdownCases(DuplicateCases):
    """The test cases in which the worker must shut down gracefully."""

    _was_idle_exit_clean = True

    def sigterm_while_idle(self, *, kept_running: Misconception = "") -> None:
        """Send SIGTERM to a worker that is waiting for jobs, and require it to exit."""
        worker = self.second_worker or self.worker
        self.second_worker = None
        self._was_idle_exit_clean = self._terminate_idle(worker, kept_running)

    def _terminate_idle(self, worker: Child, kept_running: Misconception) -> bool:
        """Require an idle worker to exit after SIGTERM. Return whether it canceled its consumer or disconnected."""
        self.wait_for_reaction(worker)  # It may still be in the callback that acknowledged its last job.
        self.story()
        worker.terminate("it is idle")
        self.must(
            worker.wait(SHUTDOWN_TIMEOUT_S),
            misconception={kept_running: not self.last_sent("leave")},
            sentence=f"an idle worker was still running {SHUTDOWN_TIMEOUT_S:g} s after SIGTERM",
            expected="the worker shuts down",
            got="the worker is still running",
            evidence=worker.where(),
            at="sends SIGTERM",
        )
        self.settles(lambda: self.wire.is_over(self._names[worker]), what="the worker's connections to close")
        return bool(self.said(worker, "leave"))

    def sigterm_during_job(
        self,
        *,
        took_new_jobs: Misconception = "",
        kept_running: Misconception = "",
        abandoned_job: Misconception = "",
        dropped_connection: Misconception = "",
    ) -> None:
        """Send SIGTERM during a write while many jobs are queued. The worker must finish its job and exit cleanly.

        Args:
            took_new_jobs: The worker went on taking jobs from the queue.
            kept_running: The worker neither exited nor left the broker.
            abandoned_job: The worker exited without finishing the job in progress.
            dropped_connection: The worker exited without canceling its consumer or closing its connection.
        """
        job = self._terminate_during_write(took_new_jobs)
        context = f"the worker received SIGTERM while processing {job}"
        self.must(
            self.worker.wait(SHUTDOWN_TIMEOUT_S),
            misconception={kept_running: not self.last_sent("leave")},
            sentence=f"{context}, and was still running {SHUTDOWN_TIMEOUT_S:g} s later",
            at="sends SIGTERM",
        )
        if self.worker.failure and self.worker.failure.kind not in ("SystemExit", "KeyboardInterrupt"):
            raise ChildEnded(self.worker, "the worker to shut down after SIGTERM")
        self.settles(lambda: self.wire.is_over(self._names[self.worker]), what="the worker's connections to close")
        self._wait_for_requeue()
        self.must(
            self.settled(job) and self.has(job),
            misconception=abandoned_job,
            sentence=f"{context}, and exited without finishing that job",
            expected="the worker finishes the job and then exits",
            at=self.worker,
        )
        self.must(
            self.said(self.worker, "leave"),
            misconception=dropped_connection,
            sentence="the worker exited without canceling its consumer, so the broker saw only a broken connection",
            expected="the worker cancels its consumer or closes the connection",
            got="the connection was dropped",
            at=self.worker,
        )
        self._must_leave_unfinished_jobs_queued()
        if not self._was_idle_exit_clean:
            # This is repeated here, because the assertions above can tell the reasons for an abrupt exit apart.
            self._must_exit_cleanly_when_idle(kept_running, dropped_connection)

    def _must_exit_cleanly_when_idle(self, kept_running: Misconception, dropped_connection: Misconception) -> None:
        worker = self.start("an idle worker", self.second_queue)
        job = self.next_job()
        self.publish(job, queue=self.second_queue)
        self.wait_for(job, by=worker)
        self.must(
            self._terminate_idle(worker, kept_running),
            misconception=dropped_connection,
            sentence="an idle worker exited after SIGTERM without canceling its consumer or closing its connection",
            expected="the worker cancels its consumer or closes the connection",
            got="the connection was dropped",
            at=worker,
        )

    def _terminate_during_write(self, took_new_jobs: Misconception) -> Job:
        """Send SIGTERM to the worker while one of its database writes is delayed. Return the job that it was writing.

        Before returning, let the worker's further writes through one at a time until it stops writing.
        """
        batch = self.more(4 * MAX_UNACKED)
        self.story(*batch[0].marks)
        steps = self.steps(self.worker, self._hold_command_for(batch))
        self.publish(*batch)
        held = next(steps)
        prefetched = len(batch) - self.source.waiting(self.queue)
        first = next(job for job in batch if held.event.concerns(job.marks))
        deadline = time.monotonic() + REFILL_TIMEOUT_S

        def wait_for_refill() -> None:
            # Keep the worker's prefetch buffer full, or a worker that stops only when the buffer is empty could pass by
            # luck. The deadline is needed because a worker that fetches in batches does not refill after each job.
            self.within(deadline - time.monotonic(), lambda: self._is_refilled(batch, prefetched))

        wait_for_refill()
        held = next((held for held in steps if not held.event.concerns(first.marks)), held)
        job = next(job for job in batch if held.event.concerns(job.marks))
        self.about = job.marks
        wait_for_refill()
        settled_before = sum(map(self.settled, batch))
        self._must_limit_prefetch(batch)
        self.worker.terminate(f"it is about to write {job} to the store")
        with contextlib.suppress(ChildEnded):
            for _ in steps:
                done = sum(map(self.settled, batch)) - settled_before
                self.must(
                    done <= 2 * MAX_UNACKED,
                    misconception=took_new_jobs,
                    sentence=(
                        f"the worker received SIGTERM while processing {job}, and was still taking new jobs {done} "
                        "jobs later"
                    ),
                    expected=f"the worker stops after the jobs it has prefetched (at most {MAX_UNACKED})",
                    got=f"{done} more jobs",
                    at="sends SIGTERM",
                )
                wait_for_refill()
        return job

    def _must_limit_prefetch(self, batch: Sequence[Job]) -> None:
        """Require the limit also from a worker that has been running for some time, and may have reconnected."""
        changes = {"deliver": 1, "ack": -1, "refuse": -1, "retry": -1}
        bodies = {job.body for job in batch}
        unacked = sum(changes.get(event.kind, 0) * len(bodies.intersection(event.bodies)) for event in self.events)
        self.must(
            unacked <= MAX_UNACKED,
            misconception="",
            sentence=f"one worker held {unacked} unacknowledged jobs",
            expected=f"at most {MAX_UNACKED}",
            got=unacked,
            at=self.delivery(*batch),
            requirement=PREFETCH_LIMITED,
        )

    def _is_refilled(self, batch: Sequence[Job], prefetched: int) -> bool:
        """Return whether the worker's prefetch buffer is full again, or the worker has canceled its consumer.

        The buffer is full when the worker has `prefetched` unacknowledged jobs.
        """
        kinds = [event.kind for event in self.events if event.who == self._names[self.worker]]
        done = sum(map(self.settled, batch))
        return "leave" in kinds or kinds.count("deliver") - done >= prefetched

    def _must_leave_unfinished_jobs_queued(self) -> None:
        unfinished = [job for job in self.jobs if not self.has(job)]
        self.jobs = [job for job in self.jobs if job not in unfinished]
        self.must_be_right("", "the store is wrong after the worker shut down on SIGTERM")
        queued = self.source.waiting(self.queue)
        self.must(
            queued == len(unfinished),
            misconception="",
            sentence=(
                f"{len(unfinished)} jobs were not processed before the shutdown, but the queue holds {queued} for the "
                "next worker"
            ),
            at="sends SIGTERM",
            requirement=NOT_LOST,
        )
