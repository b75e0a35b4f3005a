"""Define the jobs, the store and the workers on which the shared test cases for consumers are built."""

from __future__ import annotations

import dataclasses
import itertools
import json
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Protocol, TypeVar

from labsupport.checks.answer import Answer
from labsupport.checks.run import Cited, Misconception, Run
from labsupport.checks.stage import LOOK_S, Stage
from labsupport.observe.child import Child, ChildEnded
from labsupport.observe.child.clock import MUCH_LATER_S
from labsupport.observe.record.scene import Proof
from labsupport.observe.wiretap import Kind, Stop, WireEvent

T = TypeVar("T")

# The shared cases cite these requirements, whose numbers differ between the exercises.
NOT_LOST = "no job is lost"
APPLIED_ONCE = "each job is applied once"
ACKNOWLEDGED = "each job is applied and then acknowledged"
KEPT_IN_OUTAGE = "no job is dropped while a server fails"
PREFETCH_LIMITED = "the prefetch is limited"

# A consumer that remembers an ID for exactly one hour is right, so the simulated delay leaves room for the real time.
MAX_CHECK_S = 300
ALMOST_AN_HOUR_S = MUCH_LATER_S - MAX_CHECK_S
MAX_UNACKED = 10  # The exercises allow a worker to hold at most this many unacknowledged jobs.
# A worker fails if it requeues one job more often than this. The limit is generous, because some workers requeue a job
# repeatedly while they wait for the database.
MAX_REQUEUES = 50
RECOVERY_SILENCE_S = 12.0  # After a server failure, a worker may back off and send nothing for up to this long.
# A worker that has not finished a job this long after a fault may be waiting for a lock that the fault left behind.
LOCK_WAIT_S = 1.0
LOCK_ATTEMPTS = 3  # So may one that sends the same command this often in a row.
LATE_WRITE_S = 1.0  # A worker that acknowledges a job before it has applied it sends the write within this time.
QUIET_POLL_S = 0.1  # While the wiretap sees no messages, `after_traffic` queries a server only this often.


@dataclasses.dataclass(frozen=True)
class Job:
    """A message for the learner's consumer.

    Attributes:
        body: The payload.
        marks: Strings that identify the job in protocol messages. The first one is the job's name.
    """

    body: bytes
    marks: tuple[str, ...]

    def __str__(self) -> str:
        return self.marks[0]

    def reformatted(self) -> Job:
        """Return the same job, whose body must be JSON, as another publisher might encode it."""
        return Job(json.dumps(json.loads(self.body), sort_keys=True, separators=(" ,", ":")).encode(), self.marks)


class Source(Protocol):
    """A broker that delivers jobs to the learner's consumer."""

    def publish(self, queue: str, *bodies: bytes) -> None:
        """Publish messages, and wait until the broker has confirmed them."""

    def waiting(self, queue: str) -> int:
        """Return the number of messages that are waiting to be delivered."""

    def take_back(self, queue: str) -> bool:
        """Return whether the broker has requeued the messages that a killed consumer left unacknowledged.

        The check polls this method.
        """


class Store:
    """The check's view of the database in which the learner's consumer records the effects of jobs."""

    def has(self, job: Job) -> bool:
        """Return whether the database shows that `job` has been applied."""
        raise NotImplementedError

    def fault(self, jobs: Sequence[Job]) -> str:
        """Describe what is wrong in the database, or return "" if each of `jobs` has been applied exactly once."""
        raise NotImplementedError

    def version(self) -> int:
        """Return a number that changes with every write to the database."""
        raise NotImplementedError

    def lacks_any(self, jobs: Sequence[Job]) -> bool:
        """Return whether the effect of one of `jobs` is missing."""
        return not all(map(self.has, jobs))

    def has_too_little(self, jobs: Sequence[Job]) -> bool:
        """Return whether the database has provably lost data, which applying a job twice cannot explain."""
        return False

    def adds_atomically(self, events: Sequence[WireEvent]) -> bool:
        """Return whether `events` show that the consumer leaves its additions to the database."""
        return False

    def may_forget(self) -> bool:
        """Return whether the consumer may detect duplicates by data that `fault` does not require to be complete."""
        return True

    def is_fault_point(self, event: WireEvent, earlier: Sequence[WireEvent]) -> bool:
        """Return False for a message at which a fault has the same effect as at one of its neighbors."""
        return True

    def expire_keys(self, events: Sequence[WireEvent]) -> bool:
        """Expire the locks taken in `events` and the entries that live for under an hour. Return whether any did."""
        return False

    def facts(self, job_name: str) -> list[str]:
        """Describe what the database contains for a job, as lines of text to show in a failing verdict."""
        return []


class ConsumerStage(Stage):
    """A stage that starts a consumer, publishes jobs for it and inspects their effects. See `Consumer`.

    Attributes:
        source: The broker.
        queue: The queue or subject from which the worker takes its jobs.
        store: The database. A check that uses none of the shared cases can leave it unassigned.
        jobs: All jobs whose effects should be in the store by the end of the current case.
        workers_started: The number of calls to `next_worker` so far.
        has_expired_keys: Whether `time_passes` has ever deleted an entry.
        second_worker: The process that races with `worker`, once `race_second_worker` has started it.
    """

    source: Source
    queue: str
    store: Store = Store()

    def __init__(self, answer: Answer, run: Run) -> None:
        super().__init__(answer, run)
        self.jobs: list[Job] = []
        self.workers_started = 0
        self.has_expired_keys = False
        self.second_worker: Child | None = None

    # ---------------------------------------------------------------- methods that a subclass implements

    def start(self, who: str, queue: str) -> Child:
        """Start the learner's consumer on `queue`, and return its process. Verdicts call that process `who`."""
        raise NotImplementedError

    def draw(self) -> Job:
        """Generate a job whose name differs from those of all earlier jobs."""
        raise NotImplementedError

    # ---------------------------------------------------------------- the store

    def fault(self) -> str:
        """Describe what is wrong in the database, or return "" if every job has been applied exactly once."""
        return self.store.fault(self.jobs)

    def has(self, job: Job) -> bool:
        """Return whether the database shows that `job` has been applied."""
        return self.store.has(job)

    def version(self) -> int:
        """Return a number that changes with every write to the database."""
        return self.store.version()

    def time_passes(self) -> bool:
        """Simulate a long delay by deleting the database entries that would expire. Return whether there were any."""
        has_expired = self.store.expire_keys(self.wire.events)
        if has_expired:
            self.has_expired_keys = True
            self.wire.show("check: lets time pass, so that locks and keys that live for less than an hour expire")
        return has_expired

    def facts(self) -> list[str]:
        if not self.jobs:
            return self.store.facts("nothing")
        marks = self.about or self.jobs[0].marks
        return self.store.facts(marks[0])

    def must_be_right(
        self, misconception: Misconception, what: str, at: Proof = None, *, requirement: Cited = ""
    ) -> None:
        """Fail the learner's answer unless the database shows that every job has been applied exactly once.

        `what` describes the circumstances, and begins the verdict's summary. See `must` for `at`. Without a
        `requirement`, a missing job cites `NOT_LOST`, and any other fault the requirement of the test case.
        """
        if fault := self.fault():
            self.must(
                False,
                misconception=misconception,
                sentence=f"{what}: {fault}",
                expected="each job is applied exactly once",
                at=at or self._proof_of_fault(),
                requirement=requirement or (NOT_LOST if self.store.lacks_any(self.jobs) else ""),
            )

    def _proof_of_fault(self) -> WireEvent | None:
        """Return the acknowledgement of a job that the database lacks, or else the last command about the story."""
        suspects = self.jobs if self.store.lacks_any(self.jobs) else []
        missing = (self.settlement(job) or self.delivery(job) for job in suspects if not self.has(job))
        commands = (event for event in reversed(self.events) if event.kind == "command" and event.concerns(self.about))
        return next(filter(None, missing), None) or next(commands, None)

    # ---------------------------------------------------------------- workers

    @property
    def second_queue(self) -> str:
        """Return the name of the second worker's queue. A separate queue lets the check choose who gets each job."""
        return f"{self.queue}-b"

    def next_worker(self) -> None:
        """Start a new worker, as a supervisor does after the previous one has exited."""
        self.workers_started += 1
        self.worker = self.start(f"worker {self.workers_started}", self.queue)

    def kill(self, actor: Child, held: Stop | None, why: str) -> None:
        """Kill a worker with SIGKILL, and wait until the broker has requeued the worker's unacknowledged jobs.

        See `Stage.kill` for the arguments.
        """
        super().kill(actor, held, why)
        self._wait_for_requeue()

    def _wait_for_requeue(self) -> None:
        self.settles(lambda: self.source.take_back(self.queue), what="the broker to requeue the unacknowledged jobs")

    def while_running(self, worker: Child, at_most_s: float, condition: Callable[[], object]) -> bool:
        """Wait as `within` does, but do not count the time in which `worker` waits for a CPU."""
        deadline_s = worker.usable_s + at_most_s
        for _ in self.run.polls(LOOK_S):
            if condition() or worker.usable_s > deadline_s:
                break
        return bool(condition())

    def after_traffic(self, query: Callable[[], T]) -> Callable[[], T | None]:
        """Return a condition for a wait, which sends `query` to a server mostly when a message may have changed it.

        A query at every poll would take more processor time than the worker does.
        """
        seen = -1
        due = 0.0

        def condition() -> T | None:
            nonlocal seen, due
            if seen == len(self.wire.events) and time.monotonic() < due and self.worker.running:
                return None
            seen = len(self.wire.events)
            due = time.monotonic() + QUIET_POLL_S
            return query()

        return condition

    # ---------------------------------------------------------------- jobs

    def more(self, count: int = 1) -> list[Job]:
        """Generate `count` new jobs, append them to `self.jobs` and return them. The caller must publish them."""
        for _ in range(count):
            # Append each job before generating the next, because `draw` may inspect `self.jobs`.
            self.jobs.append(self.draw())
        return self.jobs[len(self.jobs) - count :]

    def next_job(self) -> Job:
        """Generate and return one job. From now on, a failing verdict shows only the messages about this job."""
        (job,) = self.more()
        self.story(*job.marks)
        return job

    def publish(self, *jobs: Job, queue: str = "") -> None:
        """Publish jobs to a queue, which defaults to the worker's queue."""
        self.source.publish(queue or self.queue, *(job.body for job in jobs))

    def publish_and_hold(self, job: Job, kind: Kind) -> Stop:
        """Publish a job, and make the wiretap proxy hold back one of the worker's messages about that job.

        The message is the first one of type `kind`, such as "ack". Wait until the wiretap has caught it, and return the
        breakpoint (`Stop`) that holds it.
        """
        stop = self.wire.stop_at(lambda event: event.sent and event.kind == kind and job.body in event.bodies)
        self.publish(job)
        self.until(lambda: stop.reached, what=f"the worker to send the {kind} for {job}")
        return stop

    def settled(self, *jobs: Job, by: Child | None = None, times: int = 1) -> bool:
        """Return whether a worker has acknowledged or permanently rejected each job at least `times` times.

        Only the messages since the last call to `story` count.
        """
        settlements = self.said(by or self.worker, "ack", "refuse")
        return all(sum(job.body in event.bodies for event in settlements) >= times for job in jobs)

    def settlement(self, job: Job) -> WireEvent | None:
        """Return the story's last message that acknowledges or rejects `job`."""
        settlements = (event for event in reversed(self.events) if event.kind in ("ack", "refuse"))
        return next((event for event in settlements if job.body in event.bodies), None)

    def delivery(self, *jobs: Job) -> WireEvent | None:
        """Return the story's last message that delivers one of these jobs."""
        deliveries = (event for event in reversed(self.events) if event.kind == "deliver")
        return next((event for event in deliveries if any(job.body in event.bodies for job in jobs)), None)

    def delivered(self, job: Job, to: Child | None = None) -> int:
        """Return how often a job has been delivered to the worker `to`, or to all workers by default."""
        who = self._names[to] if to else ""
        events = [event for event in self.wire.events if event.kind == "deliver" and who in ("", event.who)]
        return sum(job.body in event.bodies for event in events)

    def wait_for(
        self, *jobs: Job, by: Child | None = None, times: int = 1, unless: Callable[[], object] = lambda: False
    ) -> None:
        """Wait until a worker has acknowledged or permanently rejected each of these jobs, or `unless` is true.

        Fail the answer on timeout, or if the worker keeps requeuing a job.
        """

        def is_decided() -> bool:
            return self.settled(*jobs, by=by, times=times) or self._is_requeued_endlessly(*jobs) or bool(unless())

        which = f"{jobs[0]}" if len(jobs) == 1 else f"{len(jobs)} jobs"
        self.until(is_decided, what=f"{which} to be acknowledged", by=by)
        self.must(
            not self._is_requeued_endlessly(*jobs),
            misconception="",
            sentence=f"the worker requeued {which} on every delivery",
            at=self.last_sent("retry"),
        )

    def process(self, *jobs: Job) -> None:
        """Publish jobs together, and wait until the worker has acknowledged or rejected each of them."""
        self.story(*map(str, jobs))
        self.publish(*jobs)
        for job in jobs:  # Each job gets its own timeout.
            if not self.settled(job):
                self.wait_for(job)

    def wait_for_recovery(self, job: Job, times: int = 1) -> None:
        """Wait until `job` is acknowledged or rejected after a fault. If the worker exits, start a new one.

        The exercises allow a worker to exit after such a fault.
        """
        usual_s = self.silence_s
        self.silence_s = RECOVERY_SILENCE_S
        try:
            self.wait_for(job, times=times)
        except ChildEnded:
            self._wait_for_requeue()
            is_pending = not self.settlement(job) or self.source.waiting(self.queue)
            self.next_worker()
            if is_pending:
                self.wait_for(job)
        finally:
            self.silence_s = usual_s

    def wait_until_recovered(self) -> None:
        """Let the worker finish one more job, and replace it if it exits first.

        A worker may exit even after its acknowledgement, for example when it finds that its lock has expired.
        """
        (following,) = self.more()
        self.publish(following)
        self.wait_for_recovery(following)

    def _is_blocked(self, worker: Child) -> bool:
        """Return whether a worker keeps repeating one command, as it does while it waits for a lock."""
        latest = [(event.words, event.bodies) for event in self.said(worker, "command")[-LOCK_ATTEMPTS:]]
        return len(latest) == LOCK_ATTEMPTS and len(set(latest)) == 1

    def _is_requeued_endlessly(self, *jobs: Job) -> bool:
        # A worker may requeue a job for as long as a fault lasts, so only count from the check's latest action.
        recent = itertools.takewhile(lambda event: event.kind != "note", reversed(self.events))
        requeued = [body for event in recent if event.kind == "retry" for body in event.bodies]
        return any(requeued.count(job.body) > MAX_REQUEUES for job in jobs)

    def _hold_command_for(self, jobs: Sequence[Job]) -> Stop:
        """Make the wiretap proxy hold back the next database command about any of `jobs`. Return the breakpoint."""
        marks = [mark for job in jobs for mark in job.marks]
        return self.wire.stop_at(lambda event: event.kind == "command" and event.concerns(marks))

    def each_step(self, *kinds: Kind) -> Iterator[tuple[Job, Stop]]:
        """Publish one new job after another, and hold back the worker's first message about it, then its second, etc.

        Each iteration yields the job and the breakpoint. Only messages of these kinds count. See `each_message`.
        """
        pending: list[Job] = []

        def start() -> Child:
            pending.append(self.next_job())
            self.publish(*pending)
            return self.worker

        def is_step(event: WireEvent) -> bool:
            if event.kind not in kinds or event.who != self._names[self.worker]:
                return False
            # Until the job has been delivered, the worker's messages belong to its start or to an earlier job.
            events = self.events
            bodies = [body for earlier in events if earlier.kind == "deliver" for body in earlier.bodies]
            return any(job.body in bodies for job in pending) and self.store.is_fault_point(event, events)

        def is_done(worker: Child) -> bool:
            settlement = self.settlement(pending[0])
            return settlement is not None and (not self.fault() or time.monotonic() > settlement.at + LATE_WRITE_S)

        for _, held in self.each_message(start, is_done, is_step):
            yield pending.pop(), held
        self.must_be_right("", "a job that met no fault left the store wrong")
