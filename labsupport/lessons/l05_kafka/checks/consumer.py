"""Check exercise 05.2: a Kafka consumer must not skip a job, even if it is killed while processing one.

Offset commits and consumer timeouts are described at https://kafka.apache.org/documentation/#consumerconfigs.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
from collections.abc import Callable, Sequence
from typing import Any

import confluent_kafka

from labsupport.checks.kafka import Topic
from labsupport.checks.rpc import LEARNER, Called, RpcStage
from labsupport.checks.run import situation
from labsupport.checks.stage import starts_lane
from labsupport.observe.child.peer import Peer
from labsupport.observe.wiretap import JOINS, Stop, WireEvent, format_payloads

EXAMPLE = ("job A", "job B")
CLIENT = "its client"
AUTO_COMMIT_INTERVAL_S = 1.0  # This is the auto-commit interval, counted from the assignment of the partition.
SESSION_TIMEOUT_S = 6.0  # This is the session timeout and the poll interval, unless the learner overrides them.
MAX_JOB_S = 30.0  # The exercise allows a job to take this long.
MANY = 101  # A consumer that commits every hundred jobs has committed after this many.
IDLE_S = 10.5  # Consumers that give up typically do so after 1, 5 or 10 s.
GROUP_POLL_S = 0.2  # While a job is slow, the check queries the consumer group at this interval.


def run_consumer(given: Any, tell: Any, check: Peer, options: dict[str, Any], topic: str) -> None:
    """In the child process, run the learner's consumer until it is killed."""
    enter = check.function("apply")

    def apply(job: Any) -> Any:
        return enter(job.decode() if isinstance(job, bytes) else job)

    try:
        given.consume(dict(options), topic, apply)
        return
    except confluent_kafka.KafkaException as error:
        if not all(setting in str(error) for setting in ("session.timeout.ms", "group.protocol=consumer")):
            raise
    # The classic protocol needs this setting, which must not exceed the poll interval. A client of the new protocol
    # refuses it, and gets the same timeout from the broker.
    del options["session.timeout.ms"]
    given.consume(options, topic, apply)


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
        self.publish_jobs(EXAMPLE)
        self.keep_open(self.excusing_stalls(SESSION_TIMEOUT_S / 2, ping=self.topic.groups))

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
        later = self.current_job in self.jobs[len(EXAMPLE) :]
        self.must(
            self.current_job == self.jobs[0],
            misconception={"only_new_jobs": later},
            sentence=what,
            expected=self.jobs[0],
            got=self.current_job,
            at=self.held.event,
        )
        self.start_second_job()

    @situation("the first job is still running", requirement=2)
    def job_outlasts_auto_commit_interval(self) -> None:
        self.publish(1)  # With a third job, a commit of the whole batch differs from a commit of the current job.
        self.start_over()
        self.hold_first_job(1.5 * AUTO_COMMIT_INTERVAL_S)

    @situation("the consumer is killed during the second job", requirement=4)
    def killed_during_second_job(self) -> None:
        self.start_second_job()
        self.crash_and_resume(self.first_commit())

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
            at=": JoinGroup ",
        )
        at = max(self.topic.committed, done)  # A commit may have been in flight.
        self.must(
            self.current_job in self.jobs[done : at + 1],
            misconception="",
            sentence=f"the committed offset was {at}, but the restarted consumer started with {self.current_job}",
            expected=self.jobs[at],
            got=self.current_job,
            at=self.held.event,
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
            shown = [event for event in self.wire.shown if not event.is_own]
            about = [event for event in shown if (": OffsetCommit " if at else ": apply(") in str(event)]
            self.publish(MANY)
            # A lag that stays at 1 is an off-by-one error. Any other lag means that the consumer commits late.
            always_one = not self.committed_first_job and lag == self.final_lag() == 1
            self.wire.note(f"check: {what}; {MANY} more jobs were then published")
            names = {"never_commits": self.topic.committed < 0, "offset_of_the_last": always_one}
            self.must(
                False,
                misconception=names,
                sentence=what,
                expected=f"offset {done}",
                got=f"offset {at}",
                at=about[-1] if about else None,  # The later jobs only serve the diagnosis.
                requirement=3,
            )
        what = f"your consumer finished {self.jobs[0]}, but did not commit it while {self.jobs[1]} was running"
        self.must(
            self.committed_first_job,
            misconception="",
            sentence=what,
            expected="a commit within a few seconds of finishing a job",
            at=f": apply({self.jobs[1]!r})",
            requirement=3,
        )

    @situation("the first job is slow", requirement=5)
    def job_outlasts_poll_interval(self) -> None:
        """The consumer must stay in its group and commit nothing while the job is running."""
        self.start_over()
        intervals_s = [int(event.words[1]) / 1000 for event in self.wire.events if event.name == JOINS]
        long_s = SESSION_TIMEOUT_S + 1.5
        if short_s := next((interval_s for interval_s in intervals_s if interval_s <= MAX_JOB_S), 0):
            # A static member, or one of the new protocol, does not leave when its poll interval ends. It only stops
            # its heartbeats, so the broker removes it a session timeout later.
            long_s += short_s
            self.wire.note(f"check: {self.current_job} outlasts the poll interval of {short_s:g} s")
        else:
            self.wire.note(f"check: {self.current_job} takes {long_s:g} s")
        members = len(self.topic.members)
        self.hold_first_job(long_s, ends_early=lambda: len(self.topic.members) < members)
        self.must(
            len(self.topic.members) >= members,
            misconception="work_longer_than_poll_interval",
            sentence=f"your consumer was removed from its group while {self.current_job} was still being processed",
            expected="the job finishes, then its offset is committed",
            at=self.held.event,
        )
        # A consumer that polls during a slow job must neither drop the jobs that it receives nor commit them.
        self.start_second_job()
        self.first_commit()
        self.backlog_finished()

    @starts_lane(setup=finish_all_jobs)
    @situation("the topic is idle, then a job arrives after a gap in the offsets", requirement=6)
    def idle_then_offset_gap(self) -> None:
        self.hears_nothing(self.worker, IDLE_S, misconception="silence_ends_it")
        self.wire.show("check: aborts a transaction, which leaves a gap in the offsets")
        self.topic.leave_a_gap()
        (offset,) = self.publish(1)
        self.until(lambda: self.topic.committed > len(self.jobs), what="the job after the gap to be committed")
        self.must(
            self.happens(lambda: self.jobs[-1] in self.ledger),
            misconception="",
            sentence=f"your consumer never applied {self.jobs[-1]}, which came after a gap in the offsets",
            at=": FetchResponse ",
        )
        self.must(
            self.happens(lambda: self.topic.committed > offset),
            misconception="",
            sentence=f"your consumer finished the job at offset {offset}, but committed only {self.topic.committed}",
            expected="the offset of the finished job, plus one",
            at=": OffsetCommit ",
        )

    # ---------------------------------------------------------------- controlling the consumer

    def apply(self, job: str) -> None:
        """Record a job in the ledger, idempotently."""
        self.ledger.add(job)

    def publish(self, count: int) -> list[int]:
        """Publish new jobs, and return their offsets."""
        return self.publish_jobs([f"job {next(self.numbers)}" for _ in range(count)])

    def publish_jobs(self, new: Sequence[str]) -> list[int]:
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
        options = self.topic.options(self.wire, CLIENT, process=LEARNER)
        options |= {name: int(1000 * each) for name, each in times.items()}
        self.start(run_consumer, options=options, topic=self.topic.name)

    def start_over(self) -> None:
        """Replace the consumer with one that has no committed offset, and wait until it is blocked in the first job."""
        self.worker.kill("this test case needs a new consumer")
        self.settles(lambda: self.wire.is_over(CLIENT), what="the killed consumer's connections to close")
        self.wire.show("check: deletes the consumer group and empties the ledger, to start again at offset 0")
        self.topic._forget_groups()
        self.ledger.clear()
        self.next_consumer()
        self.until(lambda: self.held.reached, what="a job to be applied", requirement=1)

    def hold_first_job(self, hold_s: float, ends_early: Callable[[], bool] = lambda: False) -> None:
        """Let the first job run for `hold_s`, and require that the consumer neither commits nor applies another job."""
        with contextlib.suppress(TimeoutError):
            self.run.wait_until(
                lambda: self.topic.committed > 0 or ends_early(),
                what="a commit",
                timeout_s=hold_s,
                every_s=GROUP_POLL_S,
            )
        is_early = self.topic.committed > 0
        self.must_apply_one_at_a_time()
        self.must(
            not is_early,
            misconception="commits_before_the_work",
            sentence=f"an offset was committed while {self.current_job} was still being processed",
            expected="the job finishes, then its offset is committed",
            at=self.last_commit() if is_early else None,
        )

    def must_apply_one_at_a_time(self) -> None:
        """Require an empty ledger while the consumer is blocked in its first job."""
        self.must(
            not self.ledger,
            misconception="",
            sentence=f"your consumer applied another job while {self.current_job} was still being processed",
            expected="one job at a time",
            at=self.held.event,
            requirement=1,
        )

    def start_second_job(self) -> None:
        """Let the first job finish, and block the consumer in the second."""
        before = self.held
        following = self.wire.stop_at(self.calling("apply"))
        self.must_apply_one_at_a_time()
        self.held = following
        before.release()
        self.until(lambda: self.held.reached, what="the next job to be applied", requirement=1)
        first, second, *_ = self.jobs
        self.must(
            self.current_job == second,
            misconception="",
            sentence=f"after {first}, your consumer applied {self.current_job} instead of {second}",
            expected=second,
            at=self.held.event,
            requirement=1,
        )

    def first_commit(self) -> int:
        """Wait for a commit during the second job, and return the committed offset, which must not be past that job."""
        self.committed_first_job = self.happens(lambda: self.topic.committed > 0)
        done = max(self.topic.committed, 0)
        self.must(
            done <= 1,
            misconception="commits_before_the_work" if done == 2 else "commits_the_whole_batch",
            sentence=f"your consumer committed offset {done}, although it had finished only the job at offset 0",
            expected="committed offset 1",
            got=f"committed offset {done}",
            at=self.last_commit() if done > 1 else None,
        )
        return done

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
