"""Check exercise 13.1: a Celery task must apply each invoice to Redis once, no matter which process is killed.

Tasks are published in version 2 of Celery's protocol: https://docs.celeryq.dev/en/stable/internals/protocol.html.
`Request.on_failure` in celery/worker/request.py decides what happens to a task whose process crashes.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import json
import time
import uuid

from labsupport import environment
from labsupport.checks.consumer import RECOVERY_SILENCE_S, Job
from labsupport.checks.ledger import Ledger, preload_client
from labsupport.checks.rabbitmq import QueueConsumer
from labsupport.checks.run import production_case, situation
from labsupport.lessons.l13_task_frameworks.checks.celery_worker import run_celery
from labsupport.observe.child import Child
from labsupport.observe.wiretap import Stop, WireEvent
from labsupport.processes import reaper
from labsupport.services.celery import pool_processes

LOAD_TIMEOUT_S = 60.0  # Importing Celery may take this long on a busy machine.
MIN_ATTEMPTS = 3
MAX_RETRY_DELAY_S = 3.0
MAX_ATTEMPTS = 10  # The exercise allows this many attempts for an invoice that crashes its process.
EXAMPLE = {"A": 30, "B": 12}
UNUSUAL_AMOUNTS = (0, -250, 10**12 + 1)
# A task that hands its invoice to a thread is acknowledged well within this time, despite `acks_late`.
EARLY_ACK_S = 1.0
# A worker imports these modules while it starts. Each of its pool processes imports the last one.
WORKER_MODULES = (
    "celery.apps.worker",
    "celery.worker.consumer",
    "celery.concurrency.prefork",
    "celery.app.amqp",
    "celery.app.control",
    "celery.backends.base",
    "celery.events.receiver",
    "kombu.pidbox",
    "kombu.transport.pyamqp",
    "billiard.sharedctypes",
    "billiard.synchronize",
    "billiard.popen_fork",
    "cffi.cparser",
)


def preload() -> None:
    """Import Celery's worker in the fork server, because the cases start many workers."""
    for module in WORKER_MODULES:
        with contextlib.suppress(ImportError):  # Some of them are optional.
            importlib.import_module(module)
    preload_client()


class Invoices(QueueConsumer):
    """Send invoices whose amounts are fetched from Redis, so that the check can observe every call to `read`."""

    passed = "every invoice was counted exactly once, whether a child process or the whole worker crashed"
    queue = "invoices"
    store: Ledger

    def begin(self) -> None:
        environment.add("celery")
        super().begin()
        self.store = self._open.enter_context(Ledger.of(self.run, entries="amounts"))
        self.store.inputs.add("scans")
        self._task_ids: list[str] = []
        self._open.callback(self.answer.close)  # Celery logs many errors if its servers stop first.
        self.wire.is_own = lambda event: event.name == "HGET" and event.words[1:2] == ("scans",)

    # ---------------------------------------------------------------- test cases

    @situation("the example's invoices are recorded", requirement=1)
    def example(self) -> None:
        self.next_worker()
        for name, amount in EXAMPLE.items():
            self.jobs.append(self._invoice(name, amount))
            self.story(name)
            self._book_without_faults(self.jobs[-1])

    @situation("one invoice is processed without faults", requirement=1)
    def no_faults(self) -> None:
        self._old_invoice = self.next_job()
        self._book_without_faults(self._old_invoice)

    @situation("the whole worker is killed while it reads an invoice", requirement=2)
    def worker_killed_while_reading(self) -> None:
        job, held = self.publish_and_hold_read()
        if self._acks_late:
            self.within(EARLY_ACK_S, lambda: self.settled(job))
        else:
            self.happens(lambda: self.settled(job))
        self.kill(self.worker, held, why=f"{job} was being read")
        self.must(
            self.invoices_in_broker(),
            misconception={"acks_early": not self._acks_late},
            sentence=f"{job} was lost: it had already been acknowledged when the worker was killed while reading it",
            at=self.settlement(job),
        )
        self.next_worker()
        self.until(lambda: self.has(job), what=f"{job} to be recorded by the next worker")

    @situation("the whole worker is killed after a write, before its acknowledgement arrives", requirement=3)
    def worker_killed_before_ack(self) -> None:
        self.killed_after_its_effect(applied_twice="not_idempotent")

    @situation("the whole worker is killed between two Redis commands", requirement=3)
    def worker_killed_between_writes(self) -> None:
        self.killed_between_its_changes(not_atomic="mark_and_effect_in_two_steps")

    @situation("an invoice is sent twice", requirement=3)
    def invoice_duplicated(self) -> None:
        old = self._old_invoice
        # If the deduplication record expires, that also explains a double booking, so no misconception is proved.
        redis = self.store.client
        expires = self.has_expired_keys or any(redis.ttl(key) > 0 for key in redis.scan_iter(f"*{old}*"))
        commands = [event for event in self.wire.events if event.kind == "command"]
        # Celery's result backend also puts task IDs into its keys.
        uses_task_ids = any(event.concerns(self._task_ids) and "celery-" not in event.text for event in commands)
        self.job_is_duplicated(
            old,
            misconception="knows_the_task_only" if uses_task_ids and not expires else "",
            what="a recorded invoice was sent again an hour later in a new task",
        )
        varied = [self._invoice(f"{old}-{amount}", amount) for amount in UNUSUAL_AMOUNTS]
        varied.append(self._invoice(str(old)[:-1], int(old.marks[1])))
        self.jobs += varied
        self.process(*varied)
        self.must_be_right(misconception="", what="some invoices had unusual or equal amounts")

    @situation("two workers process different invoices concurrently", requirement=4)
    def race_on_different_invoices(self) -> None:
        self.race_second_worker(misconception="reads_then_writes", same_job=False)

    @situation("two workers process the same invoice concurrently", requirement=3)
    def race_on_same_invoice(self) -> None:
        self.race_second_worker(misconception="checks_then_acts", same_job=True)

    @situation("the child process is killed twice while it reads an invoice", requirement=2)
    def child_killed_while_reading(self) -> None:
        job, held = self.publish_and_hold_read()
        cause_at_each_crash = {
            "acks_late_alone": not self._retries_lost_tasks,
            "gives_up_too_soon": self._max_retries is not None and self._max_retries < MIN_ATTEMPTS - 1,
        }
        for name, is_in_settings in cause_at_each_crash.items():
            deliveries = self._deliveries_of(job)
            killed_at = time.monotonic()
            held = self.kill_reader(job, held)
            self._must_not_be_waiting(job, held)
            # If the task was delivered again but did not read, its own code gave up, and not Celery.
            has_run = self._deliveries_of(job) > deliveries
            self.must(
                held.reached,
                misconception={name: is_in_settings and not has_run},
                sentence=(
                    f"{job} was delivered again after its child process was killed, but your task did not read it"
                    if has_run
                    else f"{job} was not read again after its child process was killed"
                ),
                expected=f"at least {MIN_ATTEMPTS} attempts",
                at="SIGKILL to the child",
                requirement=6,
            )
            self._must_have_retried_in_time(job, held.event.at - killed_at)
        held.release()
        self.until(lambda: self.has(job), what=f"{job} to be recorded")
        self._must_become_right(what=f"the ledger is wrong after {job} was retried", requirement=3)

    @situation("an invoice crashes every process that reads it", requirement=6)
    def invoice_crashes_every_child(self) -> None:
        job, held = self.publish_and_hold_read()
        self.jobs.remove(job)
        readings = 1
        while (held := self.kill_reader(job, held)).reached and readings < 2 * MAX_ATTEMPTS:
            readings += 1
        self._must_not_be_waiting(job, held)
        self.must(
            readings >= MIN_ATTEMPTS,
            misconception="",
            sentence=f"{job} crashed its process, and was given up after attempt {readings}",
            expected=f"at least {MIN_ATTEMPTS} attempts for each invoice",
            at="SIGKILL to the child",
        )
        names = {"tries_for_ever": held.reached}
        self.must(
            readings <= MAX_ATTEMPTS,
            misconception=names,
            sentence=f"{job} was attempted {readings} times although it crashed its process every time",
            expected=f"at most {MAX_ATTEMPTS} attempts",
            at="SIGKILL to the child",
            requirement="the attempts are limited",
        )
        (valid,) = self.more()
        self.publish(valid)
        self.until(lambda: self.has(valid), what=f"{valid} to be recorded after the failing invoice", requirement=2)
        self._must_become_right(what=f"the ledger is wrong after {job} was given up", requirement=3)

    @production_case("the connection to Redis breaks while an invoice is recorded")
    def ledger_connection_breaks(self) -> None:
        self.next_worker()
        job = self.next_job()
        _, amount = job.marks
        held = self.wire.stop_at(lambda event: event.kind == "command" and event.concerns([amount]))
        self.publish(job)
        self.until(lambda: held.reached, what=f"the amount of {job} to be sent to Redis")
        self.wire.note("check: breaks that connection")
        held.cut()

        def is_dropped() -> bool:
            return self.settled(job) and not self.said(self.worker, "publish") and self.broker_is_empty()

        self.happens(lambda: self.has(job) or is_dropped(), silence_s=RECOVERY_SILENCE_S)
        self.must(
            self.has(job),
            misconception={"drops_after_an_error": is_dropped()},
            sentence=f"{job} was not recorded after its first write to Redis failed",
            expected="the task is retried",
            at=self.settlement(job),
        )
        self.must_be_right(misconception="", what="the ledger is wrong after a broken connection")

    # ---------------------------------------------------------------- helpers

    def _book_without_faults(self, job: Job) -> None:
        self.publish(job)
        self.until(lambda: self.has(job), what=f"book({str(job)!r}) to record its amount in `amounts`")
        self.wait_for(job)
        self._must_become_right(what=f"the ledger is wrong after book({str(job)!r})", requirement=1)

    def _must_become_right(self, what: str, requirement: int) -> None:
        """Require a correct ledger, after waiting for a task that may still be between two writes."""
        self.happens(self.after_traffic(lambda: not self.fault()))
        self.must_be_right(misconception="", what=what, requirement=requirement)

    def publish_and_hold_read(self) -> tuple[Job, Stop]:
        """Publish a new invoice, and hold back the request with which the task reads it."""
        job = self.next_job()
        held = self.wire.stop_at(functools.partial(self.is_reading, job))
        self.publish(job)
        self.until(lambda: held.reached, what=f"{job} to be read")
        self.wire.show(f"check: the task has called read({str(job)!r}), and the check delays its result")
        return job, held

    def _deliveries_of(self, job: Job) -> int:
        """Return how often an invoice has been delivered. A retry may be encoded differently."""
        return sum(event.kind == "deliver" and event.concerns([str(job)]) for event in self.events)

    def _has_settled_deliveries(self, job: Job) -> bool:
        """Return whether the worker has finally settled each delivery of an invoice that it did not requeue."""
        about = [event.kind for event in self.events if event.concerns([str(job)])]
        return about.count("ack") + about.count("refuse") >= about.count("deliver") - about.count("retry")

    def _must_not_be_waiting(self, job: Job, reading: Stop) -> None:
        """Require that an invoice which has not been read again is not merely waiting for a late retry."""
        self.must(
            reading.reached or not self.invoices_in_broker(),
            misconception={"waits_for_minutes": self._retry_delay_s >= MAX_RETRY_DELAY_S},
            sentence=f"{job} was not read again in time after its child process was killed",
            at="SIGKILL to the child",
        )

    def _must_have_retried_in_time(self, job: Job, waited_s: float) -> None:
        """Reject a late retry only if the task's own setting explains it, because the machine may be busy."""
        delay_s = self._retry_delay_s if self.said(self.worker, "publish") else 0
        self.must(
            not MAX_RETRY_DELAY_S < delay_s <= waited_s,
            misconception="waits_for_minutes",
            sentence=f"{job} was read again only {waited_s:.1f} s after its child process was killed",
            expected=f"at most {MAX_RETRY_DELAY_S:g} s",
            at="SIGKILL to the child",
        )

    def is_reading(self, job: Job, event: WireEvent) -> bool:
        return event.kind == "command" and event.words[1:] == ("scans", str(job))

    def kill_reader(self, job: Job, held: Stop) -> Stop:
        """Kill the worker's child processes, and return a stop that holds the next attempt to read this invoice."""
        self.wire.note(f"check: SIGKILL to the child process that is reading {job}; the main process survives")
        following = self.wire.stop_at(functools.partial(self.is_reading, job))
        ready_before = len(self.worker.heard("pool_ready"))
        reaper.kill(pool_processes(self.worker.pid, recursive=True))
        held.cut()
        self.wait_for_pool(self.worker, ready_before)
        is_dropped = self.after_traffic(lambda: self._has_settled_deliveries(job) and self.broker_is_empty())
        self.happens(lambda: following.reached or is_dropped())
        if not following.reached:
            following.release()
        else:
            self.wire.show(f"check: the task has called read({str(job)!r}) again")
        return following

    def wait_for_pool(self, worker: Child, ready_before: int = 0) -> None:
        """Wait for the worker's next spawned pool process, so that its slow start does not count against the answer."""
        if worker.heard("spawning"):
            self.settles(
                lambda: len(worker.heard("pool_ready")) > ready_before or not worker.running,
                what="Celery to start a child process",
            )

    def broker_is_empty(self) -> bool:
        """Return whether the broker has no invoice left, allowing for one that is still in flight."""
        if self.invoices_in_broker():
            return False
        self.round_trip()
        return not self.invoices_in_broker()

    def invoices_in_broker(self) -> int:
        """Return the number of invoices that the broker holds, whether ready or unacknowledged."""
        return self.source.waiting(self.queue) + self.source.in_hand(self.queue)

    def start(self, who: str, queue: str) -> Child:
        rabbit_url = self.wire.relay(self.source.url, who)
        store_url = self.wire.relay(self.store.url, who)
        child = self.launch(who, run_celery, rabbit_url=rabbit_url, store_url=store_url, queue=queue)
        made = child.expect("made", LOAD_TIMEOUT_S, what="your application to load")
        self._retry_delay_s = made["retry_delay_s"]
        self._acks_late = made["acks_late"]
        self._retries_lost_tasks = made["retries_lost_tasks"]
        self._max_retries = made["max_retries"]
        self.must(
            made["book"],
            misconception="",
            sentence="the application has no task whose name is exactly 'book'",
            at=child,
            requirement=1,
        )
        self.until(
            lambda: any(event.who == who for event in self.wire.events),
            what="the worker to contact the broker",
            by=child,
        )

        def is_consuming() -> bool:
            return any(event.who == who and event.name == "Basic.ConsumeOk" for event in self.wire.events)

        self.settles(lambda: is_consuming() or not child.running, what="Celery to start consuming")
        self.wait_for_pool(child)
        return child

    def draw(self) -> Job:
        name = f"invoice-{self.run.random.randrange(16**6):06x}"
        return self._invoice(name, self.run.random.randrange(10**5, 10**6))

    def _invoice(self, name: str, amount: int) -> Job:
        self.store.client.hset("scans", name, amount)
        embedded = {"callbacks": None, "errbacks": None, "chain": None, "chord": None}
        return Job(json.dumps([[name], {}, embedded]).encode(), (name, str(amount)))

    def publish(self, *jobs: Job, queue: str = "") -> None:
        for job in jobs:
            number = str(uuid.UUID(int=self.run.random.getrandbits(128)))
            self._task_ids.append(number)
            headers = {"lang": "py", "task": "book", "id": number, "root_id": number, "parent_id": None, "group": None}
            form = {"content_type": "application/json", "content_encoding": "utf-8", "correlation_id": number}
            self.source.publish(queue or self.queue, job.body, headers=headers, **form)
