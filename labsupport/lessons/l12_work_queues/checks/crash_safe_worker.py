"""Check exercise 12.1: a RabbitMQ worker must apply each job to Redis once, no matter when it is killed."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

from labsupport.checks.consumer import Job
from labsupport.checks.consumer.base import NOT_LOST
from labsupport.checks.ledger import Ledger, preload_client
from labsupport.checks.rabbitmq import QueueConsumer
from labsupport.checks.run import production_case, situation
from labsupport.observe.child import Child

MAX_SUM = 10**12
BACKLOG = 24
JOBS_BETWEEN_DUPLICATES = 30
MALFORMED = (
    b"not JSON",
    b"sum of \xbd and 2",
    b'{"id": "job-torn", "a": 1}',
    b'{"a": 4, "b": 6}',
    b"4.6",
    b'{"id": "job-half", "b": 1}',
    b'["id", "a", "b"]',
    b'"id a b"',
    b"null",
    b"{",
    b"",
)


def preload() -> None:
    """Prepare the Redis client in the fork server, because the cases start many workers."""
    preload_client()


def run_worker(given: Any, tell: Callable[..., None], rabbit_url: str, store_url: str, queue: str) -> None:
    """Run the learner's worker in the child process."""
    given.worker(rabbit_url, store_url, queue)


class Sums(QueueConsumer):
    """Send jobs with two numbers, whose sum must be recorded in the hash `sums` and added to `total`."""

    passed = "every job was counted exactly once despite crashes and duplicates, and the worker shut down gracefully"
    store: Ledger

    def begin(self) -> None:
        super().begin()
        self.store = self._open.enter_context(Ledger.of(self.run, entries="sums"))
        self.new_queue("sums")
        for queue in (self.queue, self.second_queue):
            self.source.declare(queue, **{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": self.dead})

    # ---------------------------------------------------------------- test cases

    @situation("job-1 arrives, and nothing fails", requirement=1)
    def example(self) -> None:
        job = _job("job-1", 2, 3)
        self.jobs = [job]
        self.story(str(job))
        self.publish(job)
        self.worker = self.start("the worker", self.queue)
        self.happens(self.after_traffic(lambda: not self.fault()))
        fault = self.fault()
        self.must(
            not fault,
            misconception="",
            sentence=f"{job} was not recorded correctly: {fault}",
            expected=f"sums[{job}] is 5, and total is 5",
            at=self.last_sent("command", "ack", "refuse"),
        )
        # An automatic acknowledgement is enough here. The next case shows what it loses.
        is_gone = self.after_traffic(lambda: not (self.source.in_hand(self.queue) or self.source.waiting(self.queue)))
        self.must(
            self.happens(is_gone) and not self.last_sent("refuse"),
            misconception="never_acks",
            sentence=f"{job} was recorded but never acknowledged",
            expected="the job is acknowledged",
            at=self.last_sent("refuse") or self.delivery(job),
        )
        # The later cases find a job's messages by its name and its sum, for which "job-1" and "5" are too short.
        self.kill(self.worker, None, why="the test case is over")
        self.store.client.flushdb()
        self.jobs = []

    @situation("the worker is killed before its first write to Redis", requirement=NOT_LOST)
    def killed_before_first_write(self) -> None:
        self.killed_before_its_effect(
            BACKLOG,
            lost_many="auto_ack",
            lost_one="ack_before_work",
            never_acknowledged="never_acks",
            skipped_redelivery="trusts_redelivered",
            tests_prefetch=False,
        )

    @situation("the worker is killed after a write, before its acknowledgement arrives", requirement=2)
    def killed_before_ack(self) -> None:
        self.killed_after_its_effect(deduplicated_in_memory="remembers_in_memory", applied_twice="not_idempotent")

    @situation("the worker is killed between two Redis commands", requirement=2)
    def killed_between_writes(self) -> None:
        self.killed_between_its_changes(not_atomic="mark_and_effect_in_two_steps")

    @situation("an old job is published again", requirement=2)
    def old_job_republished(self) -> None:
        self.job_is_duplicated(
            self.jobs[0], misconception="", what="a job that had already been processed was published again"
        )
        self.new_jobs_are_duplicated(*self._varied_jobs())
        if self.store.may_forget():
            self.many_jobs_pass(JOBS_BETWEEN_DUPLICATES)
        self.old_jobs_are_duplicated(misconception="", what="old jobs were published again almost an hour later")

    @situation("two workers process different jobs concurrently", requirement=3)
    def race_on_different_jobs(self) -> None:
        self.race_second_worker(misconception="reads_then_writes", same_job=False)

    @situation("two workers process the same job concurrently", requirement=2)
    def race_on_same_job(self) -> None:
        self.race_second_worker(misconception="checks_then_acts", same_job=True)

    @situation("malformed messages arrive", requirement=5)
    def malformed_messages(self) -> None:
        self.poison_messages_arrive(
            *MALFORMED,
            crashed="dies_of_poison",
            requeued="requeues_poison_for_ever",
            discarded="discards_poison",
        )

    @situation("Redis temporarily rejects writes", requirement=6)
    def redis_out_of_memory(self) -> None:
        self.store_rejects_write(
            self.store.set_full, refusal="used memory >", rejected_job="takes_every_error_for_poison"
        )
        self.store_connection_breaks(rejected_job="takes_every_error_for_poison")

    @situation("the broker restarts", requirement=NOT_LOST)
    def broker_restarts(self) -> None:
        if self.second_worker:
            self.second_worker.kill("this test case needs only one worker")
        self.broker_restarts_before_ack()

    @situation("a worker starts while many jobs are waiting", requirement=4)
    def backlog(self) -> None:
        batch = self.more(BACKLOG)
        self.story(*batch[0].marks)
        held = self._hold_command_for(batch)
        self.publish(*batch, queue=self.second_queue)
        self.second_worker = self.start("the new worker", self.second_queue)
        self.until(lambda: held.reached, what="the worker to send its first job to the store", by=self.second_worker)
        prefetched = BACKLOG - self.source.waiting(self.second_queue)
        self.wire.note(f"check: {prefetched} of {BACKLOG} jobs had been delivered to the worker before its first write")
        self._must_have_prefetched_few(prefetched, BACKLOG, prefetched_too_many="unlimited_prefetch")
        held.release()
        for job in batch:
            self.wait_for(job, by=self.second_worker)

    @situation("SIGTERM arrives while the worker is idle", requirement=7)
    def terminated_while_idle(self) -> None:
        self.sigterm_while_idle(kept_running="ignores_sigterm")

    @situation("SIGTERM arrives in the middle of a job", requirement=7)
    def terminated_during_job(self) -> None:
        self.sigterm_during_job(
            took_new_jobs="drains_the_queue",
            kept_running="ignores_sigterm",
            abandoned_job="dies_at_sigterm",
            dropped_connection="leaves_without_goodbye",
        )

    @production_case("a job has all three fields, but cannot be applied")
    def unusable_fields(self) -> None:
        jobs = [
            {"id": "job-fraction", "a": 1.5, "b": 1},
            {"id": None, "a": 1, "b": 1},
            {"id": "job-strings", "a": "1", "b": "2"},
            {"id": "job-lists", "a": [1], "b": [2]},
            {"id": "job-huge", "a": 2**64, "b": 1},
        ]
        self.next_worker()
        self.poison_messages_arrive(
            *(json.dumps(job).encode() for job in jobs),
            crashed="trusts_field_types",
            requeued="requeues_poison_for_ever",
        )

    # ---------------------------------------------------------------- workers and jobs

    def start(self, who: str, queue: str) -> Child:
        rabbit_url = self.wire.relay(self.source.url, who)
        store_url = self.wire.relay(self.store.url, who)
        return self.launch(who, run_worker, rabbit_url=rabbit_url, store_url=store_url, queue=queue)

    def facts(self) -> list[str]:
        """Describe the ledger's entry only for a valid job, because a malformed message has no name to look up."""
        return super().facts() if not self.about or self.about[0] in map(str, self.jobs) else []

    def draw(self) -> Job:
        randrange = self.run.random.randrange
        name = f"job-{randrange(16**6):06x}"
        a = randrange(2) * randrange(10**5, 10**6)  # In half of the jobs, `a` is 0, which is still a valid number.
        b = randrange(10**5, 10**6)
        job = _job(name, a, b)
        is_taken = any(mark in earlier.marks for earlier in self.jobs for mark in job.marks)
        return self.draw() if is_taken else job

    def _varied_jobs(self) -> list[Job]:
        """Add and return jobs with unusual IDs, equal sums, and numbers at the limits of the exercise."""
        name = str(self.jobs[0])
        number = self.run.random.randrange(1, 10**6)
        jobs = [
            _job(name[:-1], number, 0),
            _job(name.upper(), number, 0),
            _job(f"{name}: für Zoë", -number, -1),
            _job("total", 0, 0),
            _job(str(number), MAX_SUM - number, number - 1),
        ]
        self.jobs += jobs
        return jobs


def _job(name: str, a: int, b: int) -> Job:
    return Job(json.dumps({"id": name, "a": a, "b": b}).encode(), (name, str(a + b)))
