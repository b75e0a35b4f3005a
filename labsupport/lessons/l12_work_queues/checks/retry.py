"""Check exercise 12.2: a failing job must be retried after each delay and then moved to the dead-letter queue.

See https://www.rabbitmq.com/docs/ttl for message expiry at the head of a queue, and
https://www.rabbitmq.com/docs/publishers#unroutable for the mandatory flag.
"""

from __future__ import annotations

import collections
import contextlib
import functools
import itertools
import math
from collections.abc import Callable
from typing import Any

import pika

from labsupport.checks.consumer import Job
from labsupport.checks.rabbitmq import QueueConsumer
from labsupport.checks.run import production_case, situation
from labsupport.checks.stage import starts_lane
from labsupport.observe.child import Child, ChildEnded, Tell
from labsupport.observe.record.calls import shown_as
from labsupport.observe.wiretap import WireEvent

LONG_MS = 600_000  # This delay is longer than the whole check.
GOOD = Job(b"good-job", ("good-job",))
SHORT_MS = 30
# The cases that do not test the length of a delay use these. They increase, and leave time to kill a worker.
SHORT_DELAYS_MS = (250, 260)
EXAMPLE_DELAYS_MS = (200, 800)
TOLERANCE_MS = 20
MAX_JITTER = 1.5  # A worker may lengthen a delay by up to this factor.
FLAKY = b"flaky"  # The body of a job that eventually succeeds starts with this, and ends with its number of failures.
BROKER_HEADERS = ("x-death", "x-first-death-", "x-last-death-", "x-delivery-count", "x-acquired-count")  # Prefixes.


class JobFailed(Exception):
    """An error of `handle` that belongs to none of the usual classes."""


ERRORS = (RuntimeError, ValueError, JobFailed, KeyError, ConnectionError)


def run_retrying(given: Any, tell: Tell, rabbit_url: str, queue: str, delays_ms: list[int]) -> None:
    """Run the learner's worker in the child process, with a handler that fails for most jobs."""
    errors = itertools.cycle(ERRORS)
    attempts = collections.Counter[bytes]()

    def handle(body: bytes, properties: Any) -> None:
        tell("attempt", job=body.split()[0].decode(), id=properties.message_id, **shown_as(f"handle({body!r})"))
        attempts[body] += 1
        has_recovered = body.startswith(FLAKY) and attempts[body] > int(body[-1:])
        if body != GOOD.body and not has_recovered:
            raise next(errors)("this attempt fails")

    given.retrying_worker(rabbit_url, queue, delays_ms, handle)


def _flaky_job(name: str, failures: int) -> Job:
    return Job(f"{name} failures={failures}".encode(), (name,))


def _has_own_header(publish: WireEvent) -> bool:
    return any(not name.startswith(BROKER_HEADERS) for name in publish.header_names)


class Retries(QueueConsumer):
    """Send jobs that always fail, and follow their copies through the queues."""

    passed = "failed jobs were retried after each delay and then dead-lettered, and no job was lost"

    def begin(self) -> None:
        super().begin()
        draw = self.run.random.randrange
        self.headers = {"trace": f"t-{draw(16**6):06x}", "tenant": draw(1, 100)}
        self.properties = {"type": "welcome", "app_id": "shop", "priority": 3, "timestamp": draw(10**9)}
        self.properties |= {"content_type": "text/csv", "correlation_id": "c-7", "reply_to": "receipts"}

    def start_with_short_delays(self) -> None:
        """Start a worker on a new queue, whose jobs reach the dead-letter queue quickly."""
        self._switch_queue("letters", *SHORT_DELAYS_MS)
        self.next_worker()

    # ---------------------------------------------------------------- test cases

    @situation("a job succeeds on the first attempt", requirement=1)
    def job_succeeds(self) -> None:
        self._switch_queue("calls", *EXAMPLE_DELAYS_MS)
        self.story(str(GOOD))
        self.publish(GOOD)
        self.next_worker()
        self.until(lambda: self._attempts(GOOD), what=f"the worker to call handle() for {GOOD}")
        self.must(
            self.happens(lambda: self.settled(GOOD)),
            misconception={"auto_ack": not (self.source.in_hand(self.queue) or self.last_sent("retry"))},
            sentence=f"{GOOD} succeeded, but the worker did not acknowledge it",
            at=self.delivery(GOOD),
        )
        self.must(
            not any(map(self.source.waiting, [*self._declared_queues(), self.queue, self.dead])),
            misconception="",
            sentence=f"{GOOD} succeeded, but a copy of it is still queued",
            expected="no queued copy",
            at=": basic.publish ",
        )

    @situation("a job fails once and then succeeds", requirement=2)
    def job_fails_once(self) -> None:
        job = _flaky_job("flaky-call", failures=1)
        self.story(str(job))
        self.inputs.tell("delays in ms", self.delays_ms)
        self.publish(job)
        self.must(
            self.happens(lambda: self._attempts(job) > 1),
            misconception="",
            sentence=f"{job} was not retried after its first failure",
            expected=f"a retry after {self.delays_ms[0]} ms",
            at=self.settlement(job) or self.delivery(job),
        )
        self._must_wait_long_enough(job)
        is_settled = self.happens(lambda: self.settled(job, times=2))
        changed = [event for event in self.events if event.kind == "deliver" and job.body not in event.bodies]
        if changed and not is_settled:
            self.must(
                False, misconception="", sentence=f"the retry of {job} has a changed body", at=changed[0], requirement=5
            )
        self.must(
            is_settled,
            misconception={"never_acks": self.source.in_hand(self.queue)},
            sentence=f"the worker left {job} unacknowledged while it was waiting for its retry",
            at=self.delivery(job),
            requirement=6,
        )
        self._own_queues()  # This tests their names.

    @situation("a job fails on every attempt", requirement=3)
    def job_always_fails(self) -> None:
        self.kill(self.worker, None, why="the next worker gets other delays")
        longest = self.run.random.randrange(550, 650)
        self._switch_queue("mails", self.run.random.randrange(300, 400), longest, longest)
        job = self.next_job()
        allowed = len(self.delays_ms) + 1
        self.inputs.tell("delays in ms", self.delays_ms)
        self.source.publish(self.queue, job.body, headers=self.headers, message_id=str(job), **self.properties)
        self.next_worker()
        self._wait_for_dead_letter(unless=lambda: self.delivered(job) > allowed + 1)
        self.must(
            self._reaches_attempts(max(1, self.delivered(job))),
            misconception="",
            sentence=f"handle() was not called with the body and properties of {job} on every delivery",
            at=self.delivery(job),
            requirement=1,
        )
        self._must_wait_long_enough(job)
        count = max(self.delivered(job), len(self.worker.heard("attempt")))
        is_dead = self.source.waiting(self.dead)
        what = f"{len(self.delays_ms)} delays allow exactly {allowed} attempts, but {job} had {count}"
        self.must(
            is_dead or count <= allowed,
            misconception="retries_without_limit",
            sentence=f"{what} and was still not dead-lettered",
            at=self.delivery(job),
        )

        def all_deliveries_settled() -> bool:
            return len(self.said(self.worker, "ack", "refuse", "retry")) >= self.delivered(job)

        settled = self.happens(all_deliveries_settled)
        name = "never_acks" if self.source.in_hand(self.queue) else "auto_ack"
        self.must(
            settled,
            misconception=name,
            sentence=f"the worker did not acknowledge every delivery of {job} ({count} in total)",
            at=self.delivery(job),
        )
        names = {"throws_away": count == allowed and not self._copies()}
        missing = f"after attempt {count}, {job} was neither retried nor moved to {self.dead}"
        self.must(
            is_dead,
            misconception=names,
            sentence=missing,
            expected=f"{allowed} attempts, then {self.dead}",
            got=f"stopped after attempt {count}",
            at=self.settlement(job),
            requirement=3 if count >= allowed else 2,
        )
        self._must_be_dead_lettered_intact(job)
        self.must(
            count == allowed,
            misconception={"off_by_one": count < allowed},
            sentence=what,
            at=self.settlement(job) or self.delivery(job),
        )
        self._must_not_wait_too_long(job)

    @situation("two jobs succeed after different numbers of retries", requirement=1)
    def jobs_recover(self) -> None:
        """Send jobs together that succeed on their second and on their last attempt."""
        self.kill(self.worker, None, why="the next worker gets other delays")
        self.start_with_short_delays()
        failures = {_flaky_job(f"flaky-{count}", count): count for count in (1, len(self.delays_ms))}
        self.story(*map(str, failures))
        for job in failures:
            self.source.publish(self.queue, job.body)  # They have no message ID by which to tell them apart.
        has_letter = self.after_traffic(lambda: self.source.waiting(self.dead))
        for job, count in failures.items():
            self.wait_for(job, times=count + 1, unless=has_letter)
            self.must(
                not self.source.waiting(self.dead),
                misconception="",
                sentence=f"one of two jobs without a message ID reached {self.dead}, although both succeed in time",
                expected=f"each job gets its own {len(self.delays_ms) + 1} attempts, and none after it has succeeded",
                got=", ".join(f"{self._attempts(each)} attempts at {each}" for each in failures),
                at=": basic.publish ",
            )
        self.worker.sync()
        self.round_trip()
        for job, count in failures.items():
            attempts = self._attempts(job)
            self.must(
                attempts == count + 1 and not self._copies(),
                misconception="",
                sentence=f"{job} succeeds on attempt {count + 1}, but it had {attempts} attempts or is still queued",
                expected="the job is acknowledged after its successful attempt, and no copy remains",
                at=self.delivery(job),
            )

    @situation("a different worker process makes the next attempt", requirement=4)
    def killed_between_attempts(self) -> None:
        job = self.next_job()
        left = len(self.delays_ms)

        def has_settled(but: int = 0) -> bool:
            return self.settled(job, times=max(1, self.delivered(job) - but))

        # On a busy machine, a retry can overtake the confirm for which the worker is waiting, and must not be held.
        held = self.wire.stop_at(lambda event: event.kind == "deliver" and has_settled(but=1))
        self.publish(job)
        self.wait_for(job)
        # An acknowledgement takes effect when the broker receives it, or at the commit if it is in a transaction.
        is_waiting = self.after_traffic(
            lambda: has_settled() and not self.source.in_hand(self.queue) and self._copies()
        )
        self.happens(lambda: held.reached or is_waiting())
        self.kill(self.worker, held, why=f"{job} is waiting for its next attempt")
        self.next_worker()

        def attempts() -> int:
            return self.delivered(job, to=self.worker)

        ended = self._wait_for_dead_letter(unless=lambda: attempts() > left)
        what = f"after the worker was replaced, {job}"
        expected = f"{left} more attempts"
        self.must(
            ended,
            misconception="",
            sentence=f"{what} never reached {self.dead}",
            expected=expected,
            got=attempts(),
            at="check: kills ",
        )
        # Only a copy that came back can have carried the count. A dead letter may have a header for another reason.
        about_job = [event for event in self.events if job.body in event.bodies]
        last_delivery = max(event.at for event in about_job if event.kind == "deliver")
        copies = [event for event in about_job if event.kind == "publish" and event.at < last_delivery]
        marked = [event for event in copies if _has_own_header(event)]
        sentence = f"{what} got too many attempts"
        is_first_unmarked = bool(marked) and marked[0] is not copies[0]
        if is_first_unmarked:
            sentence += ": it arrived with `properties.headers` set to None, and only its later copies had your header"
        self.must(
            attempts() <= left,
            misconception={"counts_in_memory": not marked},
            sentence=sentence,
            expected=expected,
            got=f"at least {attempts()}",
            at=copies[0] if is_first_unmarked else self.delivery(job),
        )
        self.must(
            self.happens(lambda: self._attempts(job) > left),
            misconception="",
            sentence=f"{what} got too few attempts",
            expected=expected,
            got=self._attempts(job) - 1,
            at=self.settlement(job) or self.delivery(job),
        )
        self.source.take(self.dead)

    @situation("other jobs arrive while one is waiting for its retry", requirement=6)
    def jobs_arrive_during_delay(self) -> None:
        self.kill(self.worker, None, why="the next worker gets other delays")
        self._switch_queue("orders", SHORT_MS, LONG_MS)
        slow = self.draw()
        quick = self.draw()
        self.story(str(slow), str(quick))
        self.publish(slow)
        self.next_worker()
        self.must(
            self._reaches_attempts(2),
            misconception="",
            sentence=f"{slow} was not retried after its first failure",
            at=self.delivery(slow),
            requirement=2,
        )
        self.wire.note(f"check: {slow} must now wait for {LONG_MS} ms; publishes {quick}")
        self.publish(quick)
        self.must(
            self._reaches_attempts(3),
            misconception="sleeps_in_the_consumer",
            sentence=f"{quick} was not processed while {slow} was waiting for its retry",
            at=self.worker,
        )
        again = self.happens(lambda: self.delivered(quick) == 2)
        both = any(self.source.waiting(queue) > 1 for queue in self._own_queues())
        self.must(
            again,
            misconception={"one_queue_for_all_delays": both},
            sentence=f"{quick} was not retried after {SHORT_MS} ms while {slow} was waiting for {LONG_MS} ms",
            got="both jobs are in one queue" if both else "",
            at=self.settlement(quick),
        )
        settled = self.happens(lambda: self.settled(slow, quick, times=2))
        self.must(
            settled,
            misconception="",
            sentence=f"the worker left {slow} or {quick} unacknowledged during a delay of {LONG_MS} ms",
            at=self.delivery(slow),
        )

    @situation("the worker is killed while it moves a job to another queue", requirement=8)
    def killed_during_move(self) -> None:
        """Kill the worker at any copy that follows its acknowledgement, and then at the first copy of another job."""
        self.kill(self.worker, None, why="the next worker gets other delays")
        self.start_with_short_delays()
        job = self.next_job()
        held = self.wire.stop_at(lambda event: event.kind == "publish" and self.settled(job, times=self.delivered(job)))
        self.publish(job)
        self._wait_for_dead_letter(unless=lambda: held.reached)
        if held.reached:
            self.kill(self.worker, held, why=f"the copy of {job} never reaches the broker")
            what = f"{job} was lost: the worker was killed after removing the original but before publishing the copy"
            self.must(
                self._copies(),
                misconception="loses_the_message_between_queues",
                sentence=what,
                expected="the job is still queued",
                got="the job is in no queue",
                at=self.settlement(job),
            )
            self.next_worker()
            self._wait_for_dead_letter()
        held.release()
        self.source.take(self.dead)

        job = self.next_job()
        self.kill(self.worker, self.publish_and_hold(job, "publish"), why=f"the copy of {job} never reaches the broker")
        self._must_get_all_attempts(job, after="the worker was killed while moving it", if_too_few=4)

    def _must_get_all_attempts(self, job: Job, after: str, if_too_few: int) -> None:
        """Start a new worker, and require that the fault which `after` describes has cost the job no attempt."""
        self.next_worker()
        self.must(
            self.happens(self._dead_letter_of(job)),
            misconception="",
            sentence=f"{job} never reached {self.dead} after {after}{self._remark_on_confirms()}",
            at=self.delivery(job),
        )
        self.must(
            self.happens(lambda: self._attempts(job) > len(self.delays_ms)),
            misconception="",
            sentence=f"{job} was dead-lettered too early after {after}",
            expected=f"{len(self.delays_ms) + 1} attempts",
            got=self._attempts(job),
            at=self.settlement(job) or self.delivery(job),
            requirement=if_too_few,
        )

    @starts_lane(setup=start_with_short_delays)
    @situation("a delay queue is deleted while a job is being published to it", requirement=8)
    def delay_queue_deleted(self) -> None:
        """Delete the delay queues while the copy of a failed job is in flight."""
        job = self.next_job()
        held = self.publish_and_hold(job, "publish")
        for queue in self._own_queues():
            self.wire.note(f"check: delays that message and deletes the queue {queue}")
            self.source.delete(queue)
        held.release()
        with contextlib.suppress(ChildEnded):  # The worker may exit or wait, as long as the job is not lost.
            self.happens(lambda: self.settled(job) or self.delivered(job) > 1)
        self.kill(self.worker, None, why="the broker requeues all unacknowledged messages")
        sentence = f"{job} was lost: its copy could not be routed, but the worker removed the original anyway"
        self.must(
            self._copies(),
            misconception="trusts_the_publish",
            sentence=sentence + self._remark_on_confirms(),
            expected="the job is still queued",
            got="the job is in no queue",
            at=self.settlement(job),
        )
        self._must_get_all_attempts(job, after="its delay queue was deleted", if_too_few=2)

    @situation("the broker restarts while jobs are waiting for a retry", requirement=8)
    def broker_restarts_during_delay(self) -> None:
        job = self.next_job()
        self.publish(job)
        dead_letter = self._take_dead_letter(job)
        self.jobs_arrive_during_delay()
        self.kill(self.worker, None, why="two jobs are waiting for their next attempt")
        with self.source.down():
            pass
        left = self._copies()  # A worker that was killed while moving a job may have left a duplicate.
        self.must(
            left > 1,
            misconception="forgets_persistence",
            sentence=f"{left} of the 2 jobs that were waiting for a retry survived the broker restart",
            at="stops the broker",
        )
        self.must(
            dead_letter.delivery_mode == pika.DeliveryMode.Persistent.value,
            misconception="forgets_persistence",
            sentence="the message in the dead-letter queue was not persistent, so a broker restart would delete it",
            at=": basic.publish ",
        )
        limited = [
            event
            for event in self.wire.events
            if event.concerns(["x-max-length"]) and not event.concerns(["x-overflow=reject-publish"])
        ]
        self.must(
            not limited,
            misconception="",
            sentence="one of your queues has a length limit, at which the broker removes its oldest message",
            evidence=[str(event) for event in limited[:1]],
            at=limited[0] if limited else None,
        )
        self._must_outlive_waiting_jobs()

    def _must_outlive_waiting_jobs(self) -> None:
        """Require that no queue can expire while it holds one of the two jobs that are waiting for `LONG_MS`.

        A publish does not renew a queue's `x-expires`, but a declaration does. A queue is therefore safe if it is
        declared again for each job, and lives for longer than the delay.
        """
        events = self.wire.events[self._queue_start_index :]
        first_delivery = next(event for event in events if event.kind == "deliver")
        # A passive declaration renews a classic queue too. The wiretap omits its name, so it counts for any queue.
        passive = [event for event in events if event.name == "Queue.Declare" and not event.words]
        for queue in self._own_queues():
            declarations = [event for event in events if event.name == "Queue.Declare" and event.words[:1] == (queue,)]
            settings = dict(word.split("=", 1) for event in declarations for word in event.words[1:] if "=" in word)
            if "x-expires" not in settings or not (jobs := min(self.source.waiting(queue), 2)):
                continue
            lifetime_ms = int(settings["x-expires"])
            uses = declarations if settings.get("x-queue-type") == "quorum" else declarations + passive
            renewals = sum(event.at > first_delivery.at for event in uses)
            self.must(
                lifetime_ms > int(settings.get("x-message-ttl", LONG_MS)) and renewals >= jobs,
                misconception="delay_queue_expires",
                sentence=f"{queue} expires {lifetime_ms} ms after its last declaration, even if a job is waiting in it",
                at=declarations[-1],
            )

    @situation("a job with headers and properties is dead-lettered", requirement=5)
    def properties_are_preserved(self) -> None:
        self._switch_queue("notices", SHORT_MS, 2 * SHORT_MS, 2 * SHORT_MS)
        job = self.next_job()
        self.source.publish(self.queue, job.body, headers=self.headers, message_id=str(job), **self.properties)
        self.next_worker()
        properties = self._take_dead_letter(job)
        given = self.headers | self.properties | {"message_id": str(job)}
        everything = (properties.headers or {}) | vars(properties)
        changed = {name: everything.get(name) for name in given if everything.get(name) != given[name]}
        self.must(
            not changed,
            misconception="drops_headers",
            sentence="the dead-lettered message does not have all of the original headers and properties",
            expected={name: given[name] for name in changed},
            got=changed,
            at=": basic.publish ",
        )

    @production_case("a message with an expiration is dead-lettered")
    def expiring_message(self) -> None:
        """Use no delays, because the broker itself removes the expiration when a message leaves a delay queue."""
        self._switch_queue("offers")
        job = self.next_job()
        self.source.publish(self.queue, job.body, message_id=str(job), expiration=str(LONG_MS))
        self.next_worker()
        letter = self.until(lambda: self.source.take(self.dead), what=f"{job} to reach {self.dead}")
        assert letter
        properties, _ = letter
        self.must(
            properties.expiration is None,
            misconception="keeps_expiration",
            sentence=f"{job} will be deleted from {self.dead} after {properties.expiration} ms",
            expected="no expiration",
            got=properties.expiration,
            at=self.last_sent("publish"),
        )

    # ---------------------------------------------------------------- helpers

    def _switch_queue(self, name: str, *delays_ms: int) -> None:
        """Switch to a new queue and a new list of delays for the workers that start from now on."""
        self.new_queue(name)
        self.source.declare(self.queue)
        self.delays_ms = delays_ms
        self._queue_start_index = len(self.wire.events)

    def start(self, who: str, queue: str) -> Child:
        url = self.wire.relay(self.source.url, who)
        return self.launch(who, run_retrying, rabbit_url=url, queue=queue, delays_ms=self.delays_ms)

    def draw(self) -> Job:
        """Return a job whose body is not valid UTF-8, because a worker must accept any bytes."""
        name = f"job-{self.run.random.randrange(16**6):06x}"
        return Job(name.encode() + b" \xff\xfe", (name,))

    def publish(self, *jobs: Job, queue: str = "") -> None:
        for job in jobs:
            self.source.publish(queue or self.queue, job.body, message_id=str(job))

    def _reaches_attempts(self, times: int) -> bool:
        """Return whether the worker calls handle() at least this many times before it goes idle."""
        return bool(self.happens(lambda: len(self.worker.heard("attempt")) >= times))

    def _attempts(self, job: Job) -> int:
        """Return how often all workers together have called handle() for a job."""
        return sum(event["job"] == str(job) for worker in self._names for event in worker.heard("attempt"))

    def _wait_for_dead_letter(self, unless: Callable[[], object] = lambda: False) -> bool:
        """Wait until the dead-letter queue holds a message or `unless` is true. Return False on timeout."""
        has_letter = self.after_traffic(lambda: self.source.waiting(self.dead))
        return bool(self.happens(lambda: unless() or has_letter()))

    def _take_dead_letter(self, job: Job) -> pika.BasicProperties:
        """Wait for the next message in the dead-letter queue, and return its properties."""
        letter = self.until(
            self.after_traffic(lambda: self.source.take(self.dead)), what=f"{job} to reach {self.dead}", requirement=3
        )
        assert letter
        properties, _ = letter
        return properties

    def _dead_letter_of(self, job: Job) -> Callable[[], object]:
        """Return a condition that takes messages from the dead-letter queue, and holds once `job` is among them."""
        take = functools.partial(self.source.take, self.dead)
        return self.after_traffic(lambda: any(body == job.body for _, body in iter(take, None)))

    def _remark_on_confirms(self) -> str:
        """Return a further sentence for a verdict if no worker has asked the broker to respond to its publishes."""
        is_answered = any(event.name in ("Confirm.Select", "Tx.Select") for event in self.wire.events)
        return "" if is_answered else ". The worker had not enabled publisher confirms"

    def _declared_queues(self) -> set[str]:
        events = self.wire.events[self._queue_start_index :]
        return {word for event in events if event.name == "Queue.Declare" for word in event.words[:1]}

    def _own_queues(self) -> list[str]:
        """Return the additional queues that the workers have declared."""
        own = self._declared_queues()
        foreign = [name for name in own if not f"{name}.".startswith(f"{self.queue}.")]
        self.must(
            not foreign,
            misconception="",
            sentence=f"the worker declared {foreign}, which workers for other queues would also use",
            expected=f"queue names that start with '{self.queue}.'",
            at=(": queue.declare ", *foreign[:1]),
            requirement=7,
        )
        return sorted(own - {self.queue, self.dead})

    def _copies(self) -> int:
        """Return the number of messages in all queues, counted in the order in which a message can move."""
        return sum(map(self.source.waiting, [*self._own_queues(), self.queue, self.dead]))

    def _must_wait_long_enough(self, job: Job) -> None:
        """Require that no retry came early. Late retries are accepted, because the machine may be busy.

        A busy machine can also make an early retry look punctual, so the settings of its delay queue count too.
        """
        deliveries = [event for event in self.events if event.kind == "deliver" and job.body in event.bodies]
        times = [event.at for event in deliveries]
        requeues = self.said(self.worker, "retry")
        for number, delay_ms in enumerate(self.delays_ms[: len(times) - 1]):
            between = [event for event in self.said(self.worker, "publish") if times[number] < event.at]
            moves = [event for event in between if event.at < times[number + 1] and job.body in event.bodies]
            waited_ms = min([(times[number + 1] - times[number]) * 1000, *map(self._longest_stay_ms, moves[:1])])
            names = {"requeues_at_once": requeues, "same_delay_every_time": number}
            self.must(
                waited_ms > delay_ms - TOLERANCE_MS,
                misconception=names,
                sentence=f"{job} was retried too early, only {waited_ms:.0f} ms after attempt {number + 1}",
                expected=f"at least {delay_ms} ms",
                at=requeues[0] if requeues else deliveries[number + 1],
                requirement=2,
            )

    def _longest_stay_ms(self, move: WireEvent) -> float:
        """Return the time to live of the queue that `move` publishes to, if that leads straight to the work queue."""
        route_back = {"x-dead-letter-exchange=", f"x-dead-letter-routing-key={self.queue}"}
        for event in self.events:
            is_target = event.name == "Queue.Declare" and move.words[1:] == ("the queue", *event.words[:1])
            if is_target and route_back.issubset(event.words):
                settings = dict(word.split("=", 1) for word in event.words[1:])
                return float(settings.get("x-message-ttl", math.inf))
        return math.inf

    def _must_not_wait_too_long(self, job: Job) -> None:
        """Require that no retry was late because of its queue's time to live, which a busy machine cannot cause."""
        declarations = [event.words for event in self.events if event.name == "Queue.Declare"]
        ttls = [(words[0], word.partition("=")) for words in declarations for word in words[1:]]
        ttl_ms = {queue: int(value) for queue, (name, _, value) in ttls if name == "x-message-ttl"}
        deliveries = [event for event in self.events if event.kind == "deliver" and job.body in event.bodies]
        moves = [event for event in self.said(self.worker, "publish") if job.body in event.bodies]
        for delay_ms, move, retry in zip(self.delays_ms, moves, deliveries[1:], strict=False):
            waited_ms = min((retry.at - move.at) * 1000, ttl_ms.get(move.words[-1], 0))
            self.must(
                waited_ms <= MAX_JITTER * delay_ms + TOLERANCE_MS or len(moves) > len(deliveries),
                misconception="",
                sentence=f"{job} waited for {waited_ms:.0f} ms in {move.words[-1]} instead of {delay_ms} ms",
                expected=f"a retry after {delay_ms} ms",
                at=move,
                requirement=2,
            )

    def _must_be_dead_lettered_intact(self, job: Job) -> None:
        properties, body = self.source.take(self.dead) or (pika.BasicProperties(), b"")
        self.must(
            body == job.body,
            misconception="",
            sentence="the dead-lettered message does not have the original body",
            expected=job.body,
            got=body,
            at=": basic.publish ",
        )
        self.must(
            properties.expiration is None,
            misconception="",
            sentence=f"the dead-lettered message expires after {properties.expiration} ms",
            expected="no expiration",
            got=f"expiration={properties.expiration} ms",
            at=": basic.publish ",
        )
