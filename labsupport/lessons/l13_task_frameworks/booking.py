"""The check of exercise 13.1: a Celery task whose effect in Redis happens once, whichever of its processes is killed.

How Celery writes a task: https://docs.celeryq.dev/en/stable/internals/protocol.html, version 2. What becomes of one
whose process dies: `Request.on_failure` in celery/worker/request.py.
"""

from __future__ import annotations

import functools
import json
import uuid
import warnings
from collections.abc import Callable
from typing import Any

import psutil

from labsupport import environment
from labsupport.checks.answer import Child
from labsupport.checks.consumer import Job
from labsupport.checks.ledger import LedgerConsumer
from labsupport.checks.run import situation
from labsupport.checks.wire import Stop, WireEvent

LOAD_S = 60.0  # for Celery's imports
MOST = 10  # readings of an invoice that kills its reader; the exercise says so
EARLY_S = 1.0  # a worker that acknowledges before the work does so within milliseconds


def run_celery(given: Any, tell: Callable[..., None], rabbit_url: str, store_url: str, queue: str) -> None:
    """In the child: a Celery worker with the learner's application, which looks after its pool all the time."""
    import redis
    from celery.apps import worker
    from celery.concurrency.asynpool import AsynPool
    from celery.exceptions import SecurityWarning

    warnings.simplefilter("ignore", SecurityWarning)  # in containers learners are root
    scans: Any = redis.Redis.from_url(store_url)
    worker.install_cry_handler = lambda: None  # it prints pages when a verdict asks where the code stands
    AsynPool.timers = property(lambda pool: {pool.maintain_pool: 0.1})  # it looks every 5 s, and has no setting for it
    app = given.application(rabbit_url, store_url, lambda invoice: int(scans.hget("scans", invoice)))
    app.conf.worker_enable_remote_control = False
    tell("made", book="book" in app.tasks)  # or the worker would throw away what comes
    alone = {"without_gossip": True, "without_mingle": True, "without_heartbeat": True}
    app.Worker(concurrency=1, queues=[queue], worker_lost_wait=0.1, quiet=True, loglevel="ERROR", **alone).start()


class Invoices(LedgerConsumer):
    """A job is an invoice; to read it is to ask the store for its amount, so the tap sees when somebody does."""

    passed = "each invoice is in the ledger once, whichever process was killed"
    entries, queue = "amounts", "invoices"

    def begin(self) -> None:
        environment.add("celery")
        super().begin()
        self._open.callback(self.answer.close)  # before its servers go: Celery has much to say about that

    # ---------------------------------------------------------------- the situations

    @situation("an invoice comes")
    def calm(self) -> None:
        self.next_worker()
        job = self.next_job()
        self.publish(job)
        self.until(lambda: self.has(job), f"{job} to be booked")
        self.wait_for(job)
        self.must_be_right("", "one invoice came")

    @situation("the whole worker is killed while it reads")
    def worker_dies(self) -> None:
        job, held = self.being_read()
        self.within(EARLY_S, lambda: self.settled(job))
        self.kill(self.worker, held, f"{job} was being read")
        self.must(self.left(), "acks_early", f"the worker was killed while it read {job}, and nobody has it any more")
        self.next_worker()
        self.until(lambda: self.has(job), f"{job} to be booked by the next worker")

    @situation("only the process that reads is killed, twice")
    def reader_dies(self) -> None:
        job, held = self.being_read()
        for name in ("acks_late_alone", "gives_up_too_soon"):
            held = self.kill_reader(job, held)
            name = "waits_for_minutes" if self.left() else name  # the broker still has it, and it is not due yet
            self.must(held.reached, name, f"the process that read {job} was killed, and nobody reads it again")
        held.release()
        self.until(lambda: self.has(job), f"{job} to be booked")

    @situation("an invoice kills each process that reads it")
    def poison(self) -> None:
        job, held = self.being_read()
        self.jobs.remove(job)
        readings = 1
        while (held := self.kill_reader(job, held)).reached and readings < 2 * MOST:
            readings += 1
        names = {"tries_for_ever": held.reached}
        self.must(readings <= MOST, names, f"{readings} processes have read {job}, and died", f"{MOST} at most")
        (behind,) = self.more()
        self.publish(behind)
        self.until(lambda: self.has(behind), f"{behind} to be booked, which came after it")

    @situation("the whole worker is killed when an invoice is booked")
    def late(self) -> None:
        self.killed_after_its_effect()

    @situation("the whole worker is killed between two changes of the ledger")
    def halfway(self) -> None:
        self.killed_between_its_changes()

    @situation("an invoice is sent twice")
    def twice(self) -> None:
        expires = any(self.store.ttl(key) > 0 for key in self.store.scan_iter(f"*{self.jobs[0]}*"))  # its mark
        name = "" if expires else "knows_the_task_only"
        self.gets_a_duplicate(self.jobs[0], name, "an invoice that was booked was sent once more, a day later")

    @situation("two workers have two invoices")
    def together(self) -> None:
        self.has_company("reads_then_writes", same_job=False)

    @situation("two workers have the same invoice")
    def both(self) -> None:
        self.has_company("checks_then_acts", same_job=True)

    # ---------------------------------------------------------------- an invoice, and its reader

    def being_read(self) -> tuple[Job, Stop]:
        """A new invoice, and where its reader is held."""
        job = self.next_job()
        held = self.wire.stop_at(functools.partial(self.is_reading, job))
        self.publish(job)
        self.until(lambda: held.reached, f"{job} to be read")
        return job, held

    def is_reading(self, job: Job, event: WireEvent) -> bool:
        return event.kind == "command" and event.words[1:] == ("scans", str(job))

    def kill_reader(self, job: Job, held: Stop) -> Stop:
        """End the pool under the worker; a stop at the next reading of this invoice, if there is one."""
        self.wire.note(f"check: SIGKILL to the process that reads {job}; its worker lives")
        following = self.wire.stop_at(functools.partial(self.is_reading, job))
        for process in psutil.Process(self.worker.pid).children(recursive=True):
            process.kill()
        held.cut()
        self.happens(lambda: following.reached or self.is_forgotten())
        if not following.reached:
            following.release()
        return following

    def is_forgotten(self) -> bool:
        """Whether the broker has nothing left, not even on its way."""
        if self.left():
            return False
        self.round_trip()
        return not self.left()

    def left(self) -> int:
        """How many invoices the broker still knows, with a worker or without."""
        return self.source.waiting(self.queue) + self.source.in_hand(self.queue)

    def start(self, who: str, queue: str) -> Child:
        rabbit_url, store_url = self.wire.relay(self.source.url, who), self.wire.relay(self.store_url, who)
        child = self.launch(who, run_celery, rabbit_url=rabbit_url, store_url=store_url, queue=queue)
        self.must(child.expect("made", LOAD_S, "your application")["book"], "", "no task is called just `book`")
        self.until(lambda: any(event.who == who for event in self.wire.events), "a word to the broker", by=child)
        listens = lambda: any(event.who == who and event.name == "Basic.ConsumeOk" for event in self.wire.events)  # noqa: E731
        self.settles(lambda: listens() or not child.running, "Celery to listen to its queue")  # quorum queues take time
        return child

    def draw(self) -> Job:
        name, amount = f"invoice-{self.run.random.randrange(16**6):06x}", self.run.random.randrange(10**5, 10**6)
        self.store.hset("scans", name, amount)
        embedded = {"callbacks": None, "errbacks": None, "chain": None, "chord": None}
        return Job(json.dumps([[name], {}, embedded]).encode(), (name, str(amount)))

    def publish(self, *jobs: Job, queue: str = "") -> None:
        for job in jobs:
            number = str(uuid.UUID(int=self.run.random.getrandbits(128)))
            headers = {"lang": "py", "task": "book", "id": number, "root_id": number, "parent_id": None, "group": None}
            form = {"content_type": "application/json", "content_encoding": "utf-8", "correlation_id": number}
            self.source.publish(queue or self.queue, job.body, headers=headers, **form)
