"""Check exercise 05.2: a Kafka consumer must not skip a job, even if it is killed while processing one.

Offset commits and consumer timeouts are described at https://kafka.apache.org/documentation/#consumerconfigs.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import threading
import time
from typing import Any

import confluent_kafka

from labsupport.checks.child.peer import Peer
from labsupport.checks.clock import Clock, may_bypass_clock
from labsupport.checks.kafka import Topic
from labsupport.checks.rpc import LEARNER, Called, RpcStage
from labsupport.checks.run import situation
from labsupport.checks.stage import starts_lane
from labsupport.checks.stalls import excusing_stalls, send_heartbeats
from labsupport.checks.wiretap import JOINS, Stop, WireEvent, format_payloads

AUTO_COMMIT_INTERVAL_S = 1.0  # This is the auto-commit interval, counted from the assignment of the partition.
SESSION_TIMEOUT_S = 6.0  # This is the session timeout and the poll interval, unless the learner overrides them.
MAX_JOB_S = 30.0  # The exercise allows a job to take this long.
MANY = 101  # A consumer that commits every hundred jobs has committed after this many.
STEPPED_JOBS = 5
EARLY_COMMIT_S = 0.2  # A commit that is sent when a job begins has arrived after this time.
IDLE_S = 10.5  # Consumers that give up typically do so after 1, 5 or 10 s.
# In a notebook's check, an idle consumer's time passes this much faster while it polls. It pauses in slices.
IDLE_SPEEDUP = 3
POLL_SLICE_S = 0.1
GROUP_POLL_S = 0.2  # While a job is slow, the check queries the consumer group at this interval.


def run_consumer(given: Any, tell: Any, check: Peer, options: dict[str, Any], topic: str, can_hurry: bool) -> None:
    """In the child process, run the learner's consumer until it is killed."""
    enter = check.function("apply")
    send_heartbeats(tell, SESSION_TIMEOUT_S)
    if can_hurry:
        _let_polls_hurry(given.consume, check)
    given.consume(options, topic, lambda job: enter(job.decode() if isinstance(job, bytes) else job))


def _let_polls_hurry(consume: Any, check: Peer) -> None:
    """Offer the command "hurry", after which empty polls end early and advance the answer's clock by the time saved.

    The command "saved_s" returns that time. It stays 0 for an answer that may keep time in another way.
    """
    is_hurried = threading.Event()
    clock = Clock(consume, sleep=time.sleep)
    original = confluent_kafka.Consumer

    class Consumer(original):  # type: ignore[misc, valid-type]
        def poll(self, timeout: Any = -1) -> Any:
            if not isinstance(timeout, int | float) or timeout <= 0:
                return super().poll(timeout)
            while timeout > 0:
                speedup = IDLE_SPEEDUP if is_hurried.is_set() else 1
                slice_s = min(timeout, POLL_SLICE_S * speedup)
                if (message := super().poll(slice_s / speedup)) is not None:
                    return message
                clock.advance(slice_s - slice_s / speedup)
                timeout -= slice_s
            return None

        def consume(self, num_messages: int = 1, timeout: Any = -1) -> Any:
            if not (is_hurried.is_set() and isinstance(timeout, int | float) and timeout > 0):
                return super().consume(num_messages, timeout)
            messages = super().consume(num_messages, timeout / IDLE_SPEEDUP)
            clock.advance(0 if messages else timeout - timeout / IDLE_SPEEDUP)
            return messages

    for namespace in (vars(confluent_kafka), getattr(consume, "__globals__", {})):
        namespace.update({name: Consumer for name, value in namespace.items() if value is original})
    hurry = is_hurried.clear if may_bypass_clock(consume) else is_hurried.set
    check.offer({"hurry": hurry, "saved_s": lambda: clock.offset_s})


class Applying(RpcStage):
    """A topic of jobs, and an idempotent ledger to which the learner's consumer applies them."""

    passed = "every job reached the ledger, despite a slow job and a consumer crash"
    gives = ("apply",)
    party = "ledger"
    silence_s = 8.0  # This leaves room for the default auto-commit interval of 5 s.
    held: Stop  # This blocks the consumer in its current job.

    def begin(self) -> None:
        self.topic = self._open.enter_context(Topic.of(self.run))
        self.topic.wait_for_groups()
        self.numbers = itertools.count(self.run.random.randrange(100, 900))
        self.jobs: list[str] = []  # The jobs are in offset order.
        self.ledger: set[str] = set()
        self.publish(3)
        self.keep_open(excusing_stalls(self, SESSION_TIMEOUT_S, ping=self.topic.groups))

    def finish_all_jobs(self) -> None:
        """Start a consumer, and wait until it has processed and committed the jobs in the topic."""
        self.next_consumer()
        self.held.release()
        self.final_lag()

    # ---------------------------------------------------------------- test cases

    @situation("the topic already contains jobs", requirement=1)
    def jobs_predate_consumer(self) -> None:
        self.next_consumer()
        self.happens(lambda: self.held.reached or (self.topic.is_settled() and self.topic.members))
        for _ in range(5):  # A consumer that starts at the end of the log needs a new job.
            if not self.held.reached:
                self.publish(1)
                self.within(AUTO_COMMIT_INTERVAL_S, lambda: self.held.reached)
        self.until(lambda: self.held.reached, what="a job to be applied")
        what = f"your consumer started with {self.current_job}, but the oldest job in the topic is {self.jobs[0]}"
        later = self.current_job in self.jobs[3:]
        self.must(
            self.current_job == self.jobs[0],
            misconception={"only_new_jobs": later},
            sentence=what,
            expected=self.jobs[0],
            got=self.current_job,
            at=self.held.event,
        )

    @situation("the first job is slow", requirement=5)
    def job_outlasts_poll_interval(self) -> None:
        """The consumer must stay in its group and commit nothing while the job is running."""
        intervals_s = [int(event.words[1]) / 1000 for event in self.wire.events if event.name == JOINS]
        long_s = next((interval_s for interval_s in intervals_s if interval_s <= MAX_JOB_S), SESSION_TIMEOUT_S) + 1.5
        self.wire.note(f"check: {self.current_job} takes {long_s:g} s")
        members = len(self.topic.members)
        with contextlib.suppress(TimeoutError):
            self.run.wait_until(
                lambda: self.topic.committed > 0 or len(self.topic.members) < members,
                what="a commit",
                timeout_s=long_s,
                every_s=GROUP_POLL_S,
            )
        gone = len(self.topic.members) < members
        others = self.ledger
        early = self.topic.committed > 0 and not others
        if early:
            problem = "an offset was committed"
        elif gone:
            problem = "your consumer was removed from its group"
        else:
            problem = "your consumer applied another job"
        what = f"{problem} while {self.current_job} was still being processed"
        names = {"commits_before_the_work": early, "work_longer_than_poll_interval": gone}
        self.must(
            not (early or gone or others),
            misconception=names,
            sentence=what,
            expected="the job finishes, then its offset is committed",
            at=self.last_commit() if early else None,
            requirement=1,
        )

    @situation("the consumer is killed during the second job", requirement=4)
    def killed_during_second_job(self) -> None:
        self.next_job()
        first, second, *_ = self.jobs
        self.must(
            self.current_job == second,
            misconception="",
            sentence=f"after {first}, your consumer applied {self.current_job} instead of {second}",
            expected=second,
            at=self.held.event,
            requirement=1,
        )
        self.committed_first_job = self.happens(lambda: self.topic.committed > 0)
        done = max(self.topic.committed, 0)
        self.must(
            done <= 1,
            misconception="commits_the_whole_batch",
            sentence=f"your consumer committed offset {done}, although it had finished only the job at offset 0",
            expected="committed offset 1",
            got=f"committed offset {done}",
            at=self.last_commit() if done > 1 else None,
        )
        self.crash_and_resume(done)

    def crash_and_resume(self, done: int) -> None:
        """Kill the consumer during a job, when its committed offset is `done`, and require the next one to resume."""
        job = self.current_job
        self.worker.kill(f"it is processing {job}")
        self.wire.show("check: removes the killed consumer from its group, as its session timeout would")
        self.topic.take_out()
        self.next_consumer()
        self.until(lambda: self.held.reached, what=f"{job} to be applied after the restart", requirement=4)
        groups = self.topic.groups()
        what = f"after the restart, your consumer joined a different group and started with {self.current_job}"
        self.must(
            len(groups) < 2,
            misconception="new_group",
            sentence=what,
            expected="one group",
            got=", ".join(groups),
        )
        at = max(self.topic.committed, done)  # A commit may have been in flight.
        self.must(
            self.current_job in self.jobs[done : at + 1],
            misconception="",
            sentence=f"the committed offset was {at}, but the restarted consumer started with {self.current_job}",
            expected=self.jobs[at],
            got=self.current_job,
            requirement=4,
        )

    @situation("the consumer finishes all jobs", requirement=3)
    def backlog_finished(self) -> None:
        """Send many more jobs to distinguish an off-by-one offset from infrequent commits."""
        self.held.release()
        if lag := self.final_lag():
            done = len(self.jobs)
            at = max(self.topic.committed, 0)
            what = f"your consumer finished {done} jobs, but a restart would resume at offset {at} instead of {done}"
            self.publish(MANY)
            # A lag that stays at 1 is an off-by-one error. Any other lag means that the consumer commits late.
            always_one = not self.committed_first_job and lag == self.final_lag() == 1
            self.wire.note(f"check: {what}; {MANY} more jobs were then published")
            names = {"never_commits": self.topic.committed < 0, "offset_of_the_last": always_one}
            self.must(False, misconception=names, sentence=what, expected=f"offset {done}", got=f"offset {at}")
        what = f"your consumer finished {self.jobs[0]}, but did not commit it while {self.jobs[1]} was running"
        self.must(
            self.committed_first_job,
            misconception="",
            sentence=what,
            expected="a commit within a few seconds of finishing a job",
        )
        if self.run.full:
            self.step_through_backlog()

    def step_through_backlog(self) -> None:
        """Block each job of a new backlog in turn and inspect the committed offset. Kill the consumer during one."""
        first = len(self.jobs)
        fatal = self.inputs.tell("offset of the crash", first + self.run.random.randrange(1, STEPPED_JOBS))
        self.held = self.wire.stop_at(self.calling("apply"))
        self.publish(STEPPED_JOBS)
        self.until(lambda: self.held.reached, what="the next job to be applied", requirement=6)
        for offset in range(first, len(self.jobs)):
            if offset > first:
                self.next_job()
            self.must_be_at(offset)
            if offset == fatal:
                self.crash_and_resume(offset)
        self.held.release()
        self.must(not self.final_lag(), misconception="", sentence="your consumer did not commit its last job")

    def must_be_at(self, offset: int) -> None:
        """Require that the consumer is processing the job at `offset`, and commits exactly the jobs before it."""
        job = self.jobs[offset]
        self.must(
            self.current_job == job,
            misconception="",
            sentence=f"after {self.jobs[offset - 1]}, your consumer applied {self.current_job} instead of {job}",
            at=self.held.event,
            requirement=1,
        )
        self.happens(lambda: self.topic.committed >= offset)
        self.within(EARLY_COMMIT_S, lambda: self.topic.committed > offset)
        committed = self.topic.committed
        self.must(
            committed == offset,
            misconception="",
            sentence=f"while your consumer was processing the job at offset {offset}, it had committed {committed}",
            expected=f"committed offset {offset}",
            got=f"committed offset {committed}",
            requirement=2 if committed > offset else 3,
        )
        self.must(
            self.ledger.isdisjoint(self.jobs[offset + 1 :]),
            misconception="",
            sentence=f"your consumer applied a later job while {job} was still being processed",
            requirement=1,
        )

    @starts_lane(setup=finish_all_jobs)
    @situation("the topic is idle, then a job arrives after a gap in the offsets", requirement=6)
    def idle_then_offset_gap(self) -> None:
        self.stays_idle()
        self.wire.show("check: aborts a transaction, which leaves a gap in the offsets")
        self.topic.leave_a_gap()
        (offset,) = self.publish(1)
        self.until(lambda: self.topic.committed > len(self.jobs), what="the job after the gap to be committed")
        self.must(
            self.happens(lambda: self.jobs[-1] in self.ledger),
            misconception="",
            sentence=f"your consumer never applied {self.jobs[-1]}, which came after a gap in the offsets",
        )
        self.must(
            self.happens(lambda: self.topic.committed > offset),
            misconception="",
            sentence=f"your consumer finished the job at offset {offset}, but committed only {self.topic.committed}",
            expected="the offset of the finished job, plus one",
        )

    def stays_idle(self) -> None:
        """Require the consumer to keep running for `IDLE_S`. Grading trusts no report, so it waits in real time."""
        left_s = IDLE_S
        if not self.run.full:
            self.wire.show(f"check: lets time pass {IDLE_SPEEDUP} times as fast while your consumer polls")
            self.peer.ask("hurry")
            hurried_s = IDLE_S / IDLE_SPEEDUP + POLL_SLICE_S
            self.hears_nothing(self.worker, hurried_s, misconception="silence_ends_it")
            saved = self.peer.ask("saved_s")
            is_known = self.within(GROUP_POLL_S, saved.done) and not saved.exception()
            left_s -= hurried_s + (saved.result() if is_known else 0)
        if left_s > 0:  # The consumer may wait in another way, such as `time.sleep`.
            self.hears_nothing(self.worker, left_s, misconception="silence_ends_it")

    # ---------------------------------------------------------------- controlling the consumer

    def apply(self, job: str) -> None:
        """Record a job in the ledger, idempotently."""
        self.ledger.add(job)

    def publish(self, count: int) -> list[int]:
        """Publish new jobs, and return their offsets."""
        new = [f"job {next(self.numbers)}" for _ in range(count)]
        self.jobs += new
        self.wire.show(f"check: publishes {format_payloads(new)}")
        return self.topic.publish(("", job) for job in new)

    def next_consumer(self) -> None:
        """Start a consumer and block it in its first job."""
        self.held = self.wire.stop_at(self.calling("apply"))
        times = {
            "auto.commit.interval.ms": AUTO_COMMIT_INTERVAL_S,
            "session.timeout.ms": SESSION_TIMEOUT_S,
            "max.poll.interval.ms": SESSION_TIMEOUT_S,
        }
        options = self.topic.options(self.wire, "its client", process=LEARNER)
        options |= {name: int(1000 * each) for name, each in times.items()}
        self.start(run_consumer, options=options, topic=self.topic.name, can_hurry=not self.run.full)

    def next_job(self) -> None:
        """Let the current job finish, and block the consumer in the next one."""
        before = self.held
        self.held = self.wire.stop_at(self.calling("apply"))
        before.release()
        self.until(lambda: self.held.reached, what="the next job to be applied", requirement=1)

    @property
    def current_job(self) -> str:
        """Return the job in which the consumer is blocked."""
        event = self.held.event
        assert isinstance(event, Called)
        return str(event.arguments[0])

    def final_lag(self) -> int:
        """Wait until all jobs are applied and commits have stopped, then return the group's lag."""
        for job in self.jobs:  # Each job gets its own timeout.
            self.until(
                functools.partial(self.ledger.issuperset, [job]), what="all jobs to be in the ledger", requirement=1
            )
        self.happens(lambda: self.topic.committed == len(self.jobs))
        return len(self.jobs) - self.topic.committed

    def last_commit(self) -> WireEvent | None:
        """Return the latest OffsetCommit request. This decodes all messages, so call it only for a failure."""
        return next((event for event in reversed(self.wire.shown) if event.label == "OffsetCommit"), None)

    def facts(self) -> list[str]:
        group = self.topic.group
        at = self.topic.committed
        state = f"the committed offset is {at}" if at >= 0 else "no offset is committed"
        return [f"consumer group {group or '(none)'}: {state}"]

    def round_trip(self) -> None:
        self.settles(self.topic.is_settled, what="the consumer group to assign its partition")
