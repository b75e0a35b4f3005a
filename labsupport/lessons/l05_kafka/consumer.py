"""The check of exercise 05.2: a consumer that is killed with a job in its hands, and leaves none out.

Offsets, and how long a consumer may be silent: https://kafka.apache.org/documentation/#consumerconfigs.
"""

from __future__ import annotations

import functools
import itertools
from typing import Any

from labsupport.checks.kafka import Topic
from labsupport.checks.peer import Peer
from labsupport.checks.rpc import Called, RpcStage
from labsupport.checks.run import situation
from labsupport.checks.wire import JOINS, Stop

COMMITS_S = 1.0  # how often a client commits by itself; the first time so long after it was given its partition
SILENT_S = 6.0  # how long a consumer may work without asking for more, where it says nothing else
LONGEST_S = 30.0  # what a job may take; here one takes as long as can matter to this consumer
MANY = 101  # jobs; who commits after each hundred has done so then


def run_consumer(given: Any, tell: Any, check: Peer, options: dict[str, Any], topic: str) -> None:
    """In the child: the learner's consumer, until it is killed."""
    enter = check.function("apply")
    given.consume(options, topic, lambda job: enter(job.decode() if isinstance(job, bytes) else job))


class Applying(RpcStage):
    """Jobs in a topic, and a ledger that has each job once, however often it is entered."""

    passed = "every job is in the ledger, though a consumer was killed, and a job took long"
    gives = ("apply",)
    silence_s = 8.0  # a client that commits by itself does so every 5 s, unless it is told

    def begin(self) -> None:
        self.topic = self._open.enter_context(Topic.of(self.run))
        self.topic.wait_for_groups()
        self.numbers = itertools.count(self.run.random.randrange(100, 900))
        self.jobs: list[str] = []  # by their offsets
        self.ledger: set[str] = set()
        self.publish(3)

    # ---------------------------------------------------------------- the situations

    @situation("jobs that were there before")
    def older(self) -> None:
        self.next_consumer()
        self.happens(lambda: self.held.reached or (self.topic.is_settled() and self.topic.members))
        for _ in range(5):  # one that is given new jobs only has to be given one
            if not self.held.reached:
                self.publish(1)
                self.within(COMMITS_S, lambda: self.held.reached)
        self.until(lambda: self.held.reached, "a job to be applied")
        what = f"{len(self.jobs)} jobs are in the topic, and your consumer began with {self.in_hand}"
        later = self.in_hand in self.jobs[3:]
        self.must(self.in_hand == self.jobs[0], {"only_new_jobs": later}, what, self.jobs[0], self.in_hand)

    @situation("the first job takes long")
    def long(self) -> None:
        """Nothing is done, so nothing may be committed; and who works for longer than he has said is given up."""
        busy_s = [int(event.words[1]) / 1000 for event in self.wire.events if event.name == JOINS]
        long_s = next((said_s for said_s in busy_s if said_s <= LONGEST_S), SILENT_S) + 1.5
        self.wire.note(f"check: {self.in_hand} takes {long_s:g} s")
        members = len(self.topic.members)
        self.within(long_s, lambda: self.topic.committed > 0 or len(self.topic.members) < members)
        gone, others = len(self.topic.members) < members, self.ledger
        early = self.topic.committed > 0 and not others
        what = f"{self.in_hand} is in your consumer's hands and not in the ledger, and"
        what += " is committed" if early else " its group gave your consumer up" if gone else " another job was begun"
        names = {"commits_before_the_work": early, "work_longer_than_poll_interval": gone}
        self.must(not (early or gone or others), names, what, "the work, then the commit, then the next job")

    @situation("killed with the second job in its hands")
    def killed(self) -> None:
        self.next_job()
        first, second, *_ = self.jobs
        self.must(self.in_hand == second, "", f"{first} was done, and then came {self.in_hand}", second)
        self.told = self.happens(lambda: self.topic.committed > 0)
        done = max(self.topic.committed, 0)
        what = f"one job is in the ledger, and your group has committed {done}"
        self.must(done <= 1, "commits_the_whole_batch", what, "what is done", "what was fetched with it")
        job = self.in_hand
        self.wire.note(f"check: SIGKILL, with {job} in hand, then the next start")
        self.worker.kill()
        self.topic.take_out()
        self.next_consumer()
        self.until(lambda: self.held.reached, f"{job} to be applied after the next start")
        groups = self.topic.groups()
        what = f"your consumer was started again, and began with {self.in_hand}, as member of another group"
        self.must(len(groups) < 2, "new_group", what, "one group", ", ".join(groups))
        at = max(self.topic.committed, done)  # a commit may have been on its way
        what = f"{at} jobs were committed when your consumer was killed, and the next one began with {self.in_hand}"
        self.must(self.in_hand in self.jobs[done : at + 1], "", what, self.jobs[at], self.in_hand)

    @situation("all jobs are done")
    def done(self) -> None:
        """Who commits now and then is not always behind by one, and has done so after many more jobs."""
        self.held.release()
        if behind := self.behind():
            done, at = len(self.jobs), max(self.topic.committed, 0) + 1
            what = f"{done} jobs are done, and a consumer that is started now begins with number {at}"
            self.publish(MANY)
            always_one = not self.told and behind == self.behind() == 1  # else it counts right, and commits late
            self.wire.note(f"check: {what}; then {MANY} more jobs came")
            names = {"never_commits": self.topic.committed < 0, "offset_of_the_last": always_one}
            self.must(False, names, what, done + 1, at)
        what = f"while {self.jobs[1]} was in your consumer's hands, nobody was told that {self.jobs[0]} had been done"
        self.must(self.told, "", what, "a commit some seconds after the work, at the latest")

    @situation("no job comes for a while, and then one behind a gap in the offsets")
    def idle(self) -> None:
        self.hears_nothing(self.worker, 10.5)  # who gives up does so after 1, 5 or 10 s
        self.topic.leave_a_gap()
        self.publish(1)
        self.until(lambda: self.topic.committed > len(self.jobs), "the job behind the gap, and its commit")

    # ---------------------------------------------------------------- a consumer at work

    def apply(self, job: str) -> None:
        """The ledger: it has a job once."""
        self.ledger.add(job)

    def publish(self, count: int) -> None:
        new = [f"job {next(self.numbers)}" for _ in range(count)]
        self.jobs += new
        self.topic.publish(("", job) for job in new)

    def next_consumer(self) -> None:
        """Start one, and hold its first job."""
        self.held: Stop = self.wire.stop_at(self.calling("apply"))
        times = {"auto.commit.interval.ms": COMMITS_S, "session.timeout.ms": SILENT_S, "max.poll.interval.ms": SILENT_S}
        options = self.topic.options(self.wire, "its client") | {name: int(1000 * each) for name, each in times.items()}
        self.start(run_consumer, options=options, topic=self.topic.name)

    def next_job(self) -> None:
        """Let the job in hand be done, and hold the next one."""
        before, self.held = self.held, self.wire.stop_at(self.calling("apply"))
        before.release()
        self.until(lambda: self.held.reached, "the next job to be applied")

    @property
    def in_hand(self) -> str:
        event = self.held.event
        assert isinstance(event, Called)
        return str(event.arguments[0])

    def behind(self) -> int:
        """By how many jobs the group's offset is behind, when all are done and it moves no more."""
        for job in self.jobs:  # each has our patience anew
            self.until(functools.partial(self.ledger.issuperset, [job]), "all jobs to be in the ledger")
        self.happens(lambda: self.topic.committed == len(self.jobs))
        return len(self.jobs) - self.topic.committed

    def facts(self) -> list[str]:
        group, at = self.topic.group, self.topic.committed
        return [f"group {group or '(none)'}: {f'goes on at offset {at}' if at >= 0 else 'nothing is committed'}"]

    def round_trip(self) -> None:
        self.settles(self.topic.is_settled, "the group to share out its partition")
