"""The check of exercise 12.2: a failing job goes round through delays, and in the end to the dead-letter queue.

Message TTL, and that a queue lets only its head expire: https://www.rabbitmq.com/docs/ttl; a mandatory message that no
queue takes comes back: https://www.rabbitmq.com/docs/publishers#unroutable.
"""

from __future__ import annotations

import contextlib
from typing import Any

import pika

from labsupport.checks.answer import Child, ChildEnded
from labsupport.checks.child import Tell
from labsupport.checks.consumer import Job
from labsupport.checks.rabbitmq import QueueConsumer
from labsupport.checks.run import situation

LONG_MS = 600_000  # a delay that no check waits for
GOOD = Job(b"good-job", ("good-job",))


def run_retrying(given: Any, tell: Tell, rabbit_url: str, queue: str, delays_ms: list[int]) -> None:
    """In the child: the learner's worker, with a handler that fails for good on every job but one."""

    def handle(body: bytes, properties: Any) -> None:
        tell("attempt", job=body.split()[0].decode(), id=properties.message_id)
        if body != GOOD.body:
            raise RuntimeError("this job always fails")

    given.retrying_worker(rabbit_url, queue, delays_ms, handle)


class Retries(QueueConsumer):
    """Jobs that always fail, and the queues in which their copies are."""

    passed = "each job came again after each delay, then to the dead letters, and none was lost"

    def begin(self) -> None:
        super().begin()
        draw = self.run.random.randrange
        self.headers = {"trace": f"t-{draw(16**6):06x}", "tenant": draw(1, 100)}
        self.properties = {"type": "welcome", "app_id": "shop", "priority": 3, "timestamp": draw(10**9)}
        longest = draw(550, 650)
        self._use("mails", draw(300, 400), longest, longest)  # longer than the 200 ms that the task names as an example

    # ---------------------------------------------------------------- the situations

    @situation("a job that always fails")
    def schedule(self) -> None:
        job, right = self.next_job(), len(self.delays_ms) + 1
        self.source.publish(self.queue, job.body, headers=self.headers, message_id=str(job), **self.properties)
        self.next_worker()
        self.happens(lambda: self.source.waiting(self.dead) or self.delivered(job) > right + 1)
        what = f"handle() was not called with the body and the properties of {job} each time that it came"
        self.must(self._tried(max(1, self.delivered(job))), "", what)
        self._must_wait_long_enough(job)
        count = max(self.delivered(job), len(self.worker.heard("attempt")))
        is_dead = self.source.waiting(self.dead)
        what = f"{len(self.delays_ms)} delays make {right} attempts, and there were {count}"
        self.must(is_dead or count <= right, "retries_without_limit", f"{what}, without an end")
        let_go = lambda: len(self.said(self.worker, "ack", "refuse", "retry")) >= self.delivered(job)  # noqa: E731
        settled = self.happens(let_go)
        name = "never_acks" if self.source.in_hand(self.queue) else "auto_ack"
        self.must(settled, name, f"after {count} attempts that failed, {job} is not acknowledged")
        names = {"throws_away": count == right and not self._copies()}
        self.must(is_dead, names, f"{job} came {count} ×, and not again", f"{right} ×, then {self.dead}", f"{count} ×")
        self._must_be_as_it_was(job)
        self.must(count == right, {"off_by_one": count < right}, what)

    @situation("a job that is done at once")
    def done(self) -> None:
        self.story(str(GOOD))
        self.publish(GOOD)
        self.wait_for(GOOD)
        self.must(not self._copies(), "", f"{GOOD} was done, and is still in a queue", "in none")

    @situation("killed while a job moves from queue to queue")
    def moves(self) -> None:
        """It matters only to whoever lets go of the job before there is a copy."""
        job = self.next_job()
        held = self.wire.stop_at(lambda event: event.kind == "publish" and self.settled(job, times=self.delivered(job)))
        self.publish(job)
        self.happens(lambda: held.reached or self.source.waiting(self.dead))
        if held.reached:
            self.kill(self.worker, held, f"the broker has got no copy of {job}")
            what = f"the worker let go of {job}, and was killed before it had published the copy"
            self.must(self._copies(), "loses_the_message_between_queues", what, "it is in some queue", "in none")
            self.next_worker()
            self.happens(lambda: self.source.waiting(self.dead))
        held.release()
        self.source.take(self.dead)

    @situation("another worker makes the next attempt")
    def replaced(self) -> None:
        job, left = self.next_job(), len(self.delays_ms)
        held = self.wire.stop_at(lambda event: event.kind == "deliver" and self.settled(job))
        self.publish(job)
        self.wait_for(job)
        # An acknowledgement counts when the broker has it, and in a transaction only after the commit behind it.
        self.happens(lambda: self.delivered(job) > 1 or not self.source.in_hand(self.queue))
        self.kill(self.worker, held, f"{job} waits for its next attempt")
        self.next_worker()
        came = lambda: self.delivered(job, to=self.worker)  # noqa: E731
        over = self.happens(lambda: self.source.waiting(self.dead) or came() > left)
        what = f"the worker that had laid {job} aside was replaced"
        self.must(over, "", f"{what}, and the job has not come to {self.dead}", f"{left} more attempts", came())
        self.must(came() <= left, "counts_in_memory", f"{what}, and the new one counts anew", left, f"{came()} or more")
        self.source.take(self.dead)

    @situation("a queue vanishes under a job")
    def vanishes(self) -> None:
        """The copy of a failed job is on its way to the broker, and its queue is deleted."""
        job = self.next_job()
        held = self.publish_and_hold(job, "publish")
        for queue in self._own_queues():
            self.wire.note(f"check: holds that back, and deletes the queue {queue}")
            self.source.delete(queue)
        held.release()
        with contextlib.suppress(ChildEnded):  # it may end, or wait: the job is still the broker's
            self.happens(lambda: self.settled(job) or self.delivered(job) > 1)
        self.kill(self.worker, None, "whatever it has not acknowledged is the broker's again")
        what = f"no queue took the copy of {job}, and the broker has forgotten the original"
        self.must(self._copies(), "trusts_the_publish", what, "it is in some queue", "in none")

    @situation("other jobs come while one waits")
    def others(self) -> None:
        self._use("orders", 200, LONG_MS)
        slow, quick = self.draw(), self.draw()
        self.story(str(slow), str(quick))
        self.publish(slow)
        self.next_worker()
        self.must(self._tried(2), "", f"there was no second attempt at {slow}")
        self.wire.note(f"check: {slow} has to wait for {LONG_MS} ms now; {quick} comes")
        self.publish(quick)
        what = f"while {slow} waits for its next attempt, nothing else is handled"
        self.must(self._tried(3), "sleeps_in_the_consumer", what)
        again = self.happens(lambda: self.delivered(quick) == 2)
        both = any(self.source.waiting(queue) > 1 for queue in self._own_queues())
        what = f"{quick} was due after 200 ms, and does not come: {slow} is due after {LONG_MS} ms"
        self.must(again, {"one_queue_for_all_delays": both}, what, got="both are in one queue" if both else "")
        let_go = self.happens(lambda: self.settled(slow, quick, times=2))
        self.must(let_go, "", f"{slow} and {quick} wait for {LONG_MS} ms, and the worker does not let go of them")

    @situation("the broker is restarted while jobs wait")
    def restarted(self) -> None:
        self.kill(self.worker, None, "two jobs wait for their next attempt")
        self.restart_broker()
        left = self._copies()  # whoever was killed in the middle of a step has left one more
        what = f"two jobs waited when the broker was restarted, and {left} are left"
        self.must(left > 1, "forgets_persistence", what)

    # ---------------------------------------------------------------- the worker, its jobs and its queues

    def _use(self, name: str, *delays_ms: int) -> None:
        """From now on workers get a queue of this name, and these delays."""
        self.new_queue(name)
        self.source.declare(self.queue)
        self.delays_ms, self._used = delays_ms, len(self.wire.events)

    def start(self, who: str, queue: str) -> Child:
        url = self.wire.relay(self.source.url, who)
        return self.launch(who, run_retrying, rabbit_url=url, queue=queue, delays_ms=self.delays_ms)

    def draw(self) -> Job:
        """A body that is no text, as bodies may be."""
        name = f"job-{self.run.random.randrange(16**6):06x}"
        return Job(name.encode() + b" \xff\xfe", (name,))

    def publish(self, *jobs: Job, queue: str = "") -> None:
        for job in jobs:
            self.source.publish(queue or self.queue, job.body, message_id=str(job))

    def _tried(self, times: int) -> bool:
        """Whether the worker has called handle() so many times, before it has nothing left to do."""
        return bool(self.happens(lambda: len(self.worker.heard("attempt")) >= times))

    def _own_queues(self) -> list[str]:
        """The queues that the workers have declared beside those that were there."""
        declared = self.wire.events[self._used :]
        own = {word for event in declared if event.name == "Queue.Declare" for word in event.words[:1]}
        foreign = [name for name in own if not name.startswith(self.queue)]
        what = f"workers of other queues would use {foreign}, too"
        self.must(not foreign, "", what, f"names that begin with {self.queue}.")
        return sorted(own - {self.queue, self.dead})

    def _copies(self) -> int:
        """How many messages lie in some queue; asked in the order in which one may move meanwhile."""
        return sum(map(self.source.waiting, [*self._own_queues(), self.queue, self.dead]))

    def _must_wait_long_enough(self, job: Job) -> None:
        """Only the lower side: a busy machine may always be late. The broker never lets a message expire early."""
        times = [event.at for event in self.events if event.kind == "deliver" and job.body in event.bodies]
        put_back = self.said(self.worker, "retry")
        for number, delay_ms in enumerate(self.delays_ms[: len(times) - 1]):
            waited_ms = (times[number + 1] - times[number]) * 1000
            names = {"same_delay_every_time": number, "requeues_at_once": put_back}
            what = f"attempt {number + 2} at {job} came {waited_ms:.0f} ms after the one before"
            self.must(waited_ms > delay_ms - 20, names, what, f"{delay_ms} ms or more")

    def _must_be_as_it_was(self, job: Job) -> None:
        properties, body = self.source.take(self.dead) or (pika.BasicProperties(), b"")
        given = self.headers | self.properties | {"message_id": str(job)}
        everything = (properties.headers or {}) | vars(properties)
        kept = {name: everything.get(name) for name in given}
        self.must(kept == given, "drops_headers", "the dead letter lacks headers or properties of the job", given, kept)
        what = "the dead letter has another body than the job, or expires"
        self.must((body, properties.expiration) == (job.body, None), "", what, job.body, (body, properties.expiration))
