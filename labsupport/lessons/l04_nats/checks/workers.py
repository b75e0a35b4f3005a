"""Check exercise 04.2: workers share requests in a queue group, and the client reports each outcome correctly.

Queue groups and request-reply are described at https://docs.nats.io/nats-concepts/core-nats. If a request's subject
has no subscribers, the server itself replies with status 503 ("no responders").
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import json
import time
from typing import Any, NamedTuple

from labsupport.checks.nats import NatsStage, decoded, is_obeyed, obeying
from labsupport.checks.rpc import ShownCall
from labsupport.checks.run import situation
from labsupport.observe.child import Child, Tell, own_work
from labsupport.observe.child.peer import Peer
from labsupport.observe.child.returned import Returned, capture
from labsupport.observe.wiretap import WireEvent

DEFAULT_TIMEOUT_S = 0.5  # A request of nats-py times out after this long by default.
SHORT_TIMEOUT_S = 0.7  # This timeout for ask() expires soon, but later than the default of nats-py.
LONG_TIMEOUT_S = 120.0  # This timeout for ask() never expires during a check.
REQUESTS = 20
HOUR_S = 3600
OUTCOME_REQUIREMENTS = {"done": 5, "failed": 5, "nobody": 6, "unknown": 7}
INVALID_REQUESTS = {
    "numbers that make compute() raise": b'{"numbers": [13]}',
    "a string among its numbers": b'{"numbers": [1, "two"]}',
    "no numbers field": b"{}",
    "invalid JSON": b"\xff{",
    "numbers that make compute() raise an exception without a message": b'{"numbers": [14]}',
    "null as its numbers": b'{"numbers": null}',
    "a JSON list instead of an object": b"[1, 2]",
    "JSON null instead of an object": b"null",
    "incomplete JSON": b'{"numbers": [1',
    "an empty body": b"",
}


class ComputeFailed(Exception):
    """An error of `compute` that belongs to none of the usual classes."""


async def tolerate_late_pong(process_pong: Any) -> None:
    """Keep reading after the PONG for a flush that timed out on a busy machine, which ends nats-py's reader task."""
    with contextlib.suppress(asyncio.InvalidStateError):
        await process_pong()


async def run_both(given: Any, tell: Tell, check: Peer, url: str) -> None:
    """Call the learner's `ask` and `serve` in the child process, as the check requests."""

    def compute(numbers: list[int]) -> int:
        if numbers == [13]:
            raise ArithmeticError('"13" cannot be processed')
        if numbers == [14]:
            raise ComputeFailed
        return sum(numbers)

    async def ask(subject: str, numbers: list[int], timeout_s: float) -> Returned:
        outcome = await given.ask(nc, subject, [*numbers], timeout_s)
        tell("ask ended", numbers=numbers)
        return capture(outcome)

    async def serve(subject: str) -> Returned:
        return capture(await given.serve(nc, subject, compute), lambda result: type(result).__name__)

    async with obeying(tell, check, url, ask=ask, serve=serve) as nc:
        with own_work():
            nc._process_pong = functools.partial(tolerate_late_pong, nc._process_pong)
        await asyncio.Event().wait()


class PendingAsk(NamedTuple):
    """One call to ask(): the numbers, which identify its request, and its eventual result."""

    subject: str
    numbers: list[int]
    outcome: ShownCall


class Jobs(NatsStage):
    """The test cases of exercise 04.2, which use two processes that can each call `ask` and `serve`."""

    passed = "two workers shared the requests, and ask() distinguished results, errors, timeouts and no responders"

    def begin(self) -> None:
        super().begin()
        self.worker = self.connect("your first process", run_both)
        self.second_worker = self.connect("your second process", run_both)
        numbers = self.run.random.sample(range(100, 1000), 3)
        self.ask_subject = f"jobs.sum{numbers[0]}"  # The check subscribes to this subject to test ask().
        self.serve_subject = f"jobs.sum{numbers[1]}"  # The learner's workers subscribe to this subject.
        self.unserved_subject = f"jobs.sum{numbers[2]}"

    # ---------------------------------------------------------------- serve()

    @situation("a request for the sum of [1, 2, 3]", requirement=2)
    def example_request(self) -> None:
        self._serve(self.second_worker)
        self.story("{")
        numbers, inbox = self._send_request(1, 2, 3)
        reply = self.until(
            lambda: self.said(self.second_worker, "publish"),
            what="your worker to reply to a request",
            by=self.second_worker,
        )[0]
        self.must(
            reply.words == (inbox,),
            misconception="reply_to_wrong_subject",
            sentence=f"your worker published its reply to {reply.words[0]}, but the reply subject was {inbox}",
            at=reply,
        )
        self._must_reply_with_json(inbox)
        expected = {"sum": sum(numbers)}
        self.must(
            decoded(reply) == expected,
            misconception="",
            sentence=f"your worker sent the wrong reply for the sum of {numbers}",
            expected=json.dumps(expected),
            got=reply,
            at=reply,
        )
        _, inbox = self._send_request(*numbers)  # An equal request is still a new one.
        self.until(lambda: self.answers(inbox), what="your worker to reply to a second request", by=self.second_worker)

    @situation("two workers on the same subject", requirement="one worker")
    def two_workers(self) -> None:
        """Require each request to be delivered to only one of the two workers."""
        self._serve(self.worker)
        self.story("{")
        count = self.inputs.tell("requests", REQUESTS)
        self.wire.note(f"check: sends {count} requests on {self.serve_subject}")
        expected = {}
        for number in range(count):
            numbers = self._random_numbers()
            expected[f"sums.{number}"] = {"sum": sum(numbers)}
            self.client.publish(self.serve_subject, json.dumps({"numbers": numbers}).encode(), f"sums.{number}")
        self.round_trip()

        def replies() -> list[WireEvent]:
            return [event for event in self.events if event.kind == "publish" and event.words[0] in expected]

        self.until(
            lambda: len({event.words for event in replies()}) == count,
            what="a reply to each request",
            by=self.second_worker,
            requirement=2,
        )
        for worker in (self.worker, self.second_worker):
            self.command(worker, "flush")
        deliveries = [event.words for event in self.events if event.kind == "deliver"].count((self.serve_subject,))
        self.must(
            deliveries == count,
            misconception="no_common_group",
            sentence=f"{deliveries - count} of {count} requests were delivered to both workers",
            expected="each request is delivered to one worker",
            at=f": SUB {self.serve_subject}",
        )
        self.must(
            len(replies()) == count,
            misconception="",
            sentence=f"your workers sent {len(replies())} replies to {count} requests",
            expected="one reply per request",
            at=": PUB sums.",
            requirement=2,
        )
        for reply in replies():
            self.must(
                decoded(reply) == expected[reply.words[0]],
                misconception="",
                sentence=f"the reply on {reply.words[0]} does not belong to the request with that reply subject",
                expected=json.dumps(expected[reply.words[0]]),
                got=reply.bodies[0].decode(errors="replace"),
                at=reply,
                requirement=2,
            )

    # ---------------------------------------------------------------- ask()

    @situation("a worker that replies promptly", requirement=5)
    def example_replies(self) -> None:
        self.client.subscribe("add")
        self.client.echo()
        self._must_report_reply([1, 2, 3], reply={"sum": 6})
        self._must_report_reply([1, "two"], reply={"error": "not a number"})
        numbers = self._random_numbers()
        self._must_report_reply(numbers, reply={"sum": sum(numbers)})

    def _must_report_reply(self, numbers: list[Any], reply: dict[str, Any]) -> None:
        self.story("{")
        began = time.monotonic()
        call = PendingAsk("add", numbers, self.order(self.worker, "ask", "add", numbers, LONG_TIMEOUT_S))
        self._reply(call, reply)
        self.until(lambda: is_obeyed(call.outcome), what="ask() to return")
        gave_up = "ignores_the_timeout" if time.monotonic() - began > DEFAULT_TIMEOUT_S else ""
        if "sum" in reply:
            self._must_return_outcome(call, "done", reply["sum"], unknown=gave_up)
        else:
            self._must_return_outcome(call, "failed", reply["error"], unknown=gave_up, done="error_taken_for_result")

    @situation("a request that the worker never answers", requirement=4)
    def worker_never_replies(self) -> None:
        """Make two concurrent requests, one with a short timeout and one with a long timeout."""
        self.wire.show(f"check: its own worker subscribes to {self.ask_subject}, and does not reply yet")
        self.client.subscribe(self.ask_subject)
        self.client.echo()
        self.long_call = self._ask_and_await_request(LONG_TIMEOUT_S)
        short_call = self.timed_out_call = self._ask(SHORT_TIMEOUT_S)
        ended = self.happens(lambda: is_obeyed(short_call.outcome))
        self.must(
            ended,
            misconception="no_timeout",
            sentence=f"the worker never replied, and ask() was still waiting after its {SHORT_TIMEOUT_S} s timeout",
            expected='("unknown", …) after the timeout',
            got="still waiting",
            at=(": PUB ", "reply="),
        )
        self._must_return_outcome(short_call, "unknown", failed="timeout_means_failed", nobody="timeout_means_failed")
        self.command(self.worker, "flush")  # A repeated request may still be in the client's buffer.
        count = len(self._requests_of(short_call))
        self.reached("a request times out", count)  # On a busy machine, the timeout can expire before ask() sends.
        self.must(
            count <= 1,
            misconception="asks_again",
            sentence=f"ask() sent its request {count} times, so the job could run more than once",
            expected="one request",
            got=f"{count} requests",
            at=self._requests_of(short_call)[-1] if count else None,
        )
        self.must(
            not self._has_ended(self.long_call),
            misconception="ignores_the_timeout",
            sentence=(
                f"ask() with a timeout of {LONG_TIMEOUT_S:g} s gave up as early as ask() with a timeout of "
                f"{SHORT_TIMEOUT_S} s"
            ),
            expected="each call waits for its own timeout_s",
            at=self.long_call.outcome.reply,
        )

    @situation("a request to a subject with no subscribers", requirement=6)
    def no_responders(self) -> None:
        """Use a long timeout, so that the server's "no responders" reply is certain to arrive in time."""
        call = self._ask(LONG_TIMEOUT_S, self.unserved_subject)
        self._must_return_outcome(call, "nobody", unknown="nobody_taken_for_unknown")
        self.command(self.worker, "flush")
        count = len(self._requests_of(call))
        self.must(
            count <= 1,
            misconception="",
            sentence=f"ask() sent its request {count} times when no worker was subscribed",
            expected="one request",
            at=(": PUB ", "reply="),
            requirement=4,
        )

    @situation("replies that contain a sum or an error", requirement=5)
    def sum_and_error_replies(self) -> None:
        """Require each call to report its own reply, even while another request is outstanding."""
        # A late reply must not be mistaken for that of a later call, before or during that call.
        self._reply_too_late()
        later = self._ask_and_await_request(LONG_TIMEOUT_S)
        self._reply_too_late()
        for call, total in ((later, 0), (self.long_call, self.run.random.randrange(1, 1000))):
            gave_up = self._has_ended(call)  # The call ended before any reply was sent.
            self._reply(call, {"sum": total})
            self._must_return_outcome(call, "done", total, unknown="ignores_the_timeout" if gave_up else "")
        for error in (f"machine {self.run.random.randrange(100)} is out of paper", ""):
            call = self._ask(LONG_TIMEOUT_S)
            self._reply(call, {"error": error})
            # Overlooking an empty error string is a different mistake, so it gets no misconception.
            self._must_return_outcome(call, "failed", error, done="error_taken_for_result" if error else "")
        self._must_wait_for_slow_worker()

    def _reply_too_late(self) -> None:
        if self._requests_of(self.timed_out_call):
            self._reply(self.timed_out_call, {"sum": -1})

    def _must_wait_for_slow_worker(self) -> None:
        """Reply shortly before a long timeout expires, on the subject that had no subscriber before."""
        self.wire.show(f"check: its own worker subscribes to {self.unserved_subject}")
        self.client.subscribe(self.unserved_subject)
        self.client.echo()
        self.ask_subject = self.unserved_subject
        call = self._ask_and_await_request(HOUR_S)
        self.command(self.worker, "flush")  # A flush that ask() has begun must not time out.
        self.skip(self.worker, int(HOUR_S - LONG_TIMEOUT_S), despite_requests=True)
        self.command(self.worker, "flush")
        gave_up = self._has_ended(call)
        self.must(
            not gave_up and len(self._requests_of(call)) == 1,
            misconception={"ignores_the_timeout": gave_up, "asks_again": True},
            sentence=f"ask() did not wait for the reply to its one request until its timeout of {HOUR_S} s",
            at=call.outcome.reply,
        )
        total = -self.run.random.randrange(2, 10**15)
        self._reply(call, {"sum": total})
        self._must_return_outcome(call, "done", total)

    # ---------------------------------------------------------------- invalid requests

    @situation("a worker that receives valid and invalid requests", requirement=2)
    def valid_and_invalid_requests(self) -> None:
        self.serve_subject += ".checked"  # Only one worker serves this subject.
        self._serve(self.second_worker)
        self.story("{")
        inboxes = {defect: self.request(self.serve_subject, body) for defect, body in INVALID_REQUESTS.items()}
        _, last = self._send_request(7, -7)
        self.happens(lambda: all(map(self.answers, [*inboxes.values(), last])), by=self.second_worker)
        self.must(
            self.answers(last) or not all(map(self.answers, inboxes.values())),
            misconception="",
            sentence="your worker replied to every invalid request, but not to a request for [7, -7], whose sum is 0",
            at=f"reply={last} ",
        )
        self.must(
            self.answers(last),
            misconception="error_kills_the_worker",
            sentence="your worker did not reply to a valid request after it had received invalid ones",
            expected="an error reply to each invalid request, and then normal service",
            at=f"reply={last} ",
        )
        self.must(
            self.answers(last) == [{"sum": 0}],
            misconception="",
            sentence="your worker sent the wrong reply for the sum of [7, -7]",
            expected=[{"sum": 0}],
            got=self.answers(last),
            at=f": PUB {last} ",
        )
        for defect, inbox in inboxes.items():
            self._must_reply_with_json(inbox, requirement=3)
            replies = self.answers(inbox)
            is_error = len(replies) == 1 and isinstance(replies[0], dict) and "error" in replies[0]
            self.must(
                is_error,
                misconception="" if replies else "error_swallowed",
                sentence=f"a request with {defect} must get one error reply, but it got {replies or 'no reply'}",
                expected='{"error": …}',
                at=f": PUB {inbox} " if replies else f"reply={inbox} ",
                requirement=2 if len(replies) > 1 else 3,
            )

    # ---------------------------------------------------------------- helpers

    def _must_reply_with_json(self, inbox: str, requirement: int = 2) -> None:
        for reply in self.said(self.second_worker, "publish"):
            text = reply.bodies[0].decode(errors="replace")
            self.must(
                reply.words != (inbox,) or decoded(reply) is not None or text == "null",
                misconception="",
                sentence="your worker sent a reply that is not valid JSON",
                expected="the result of json.dumps()",
                got=text or "an empty payload",
                at=reply,
                requirement=requirement,
            )

    def _ask(self, timeout_s: float, subject: str = "") -> PendingAsk:
        """Start the learner's ask() with random numbers, without waiting for its result."""
        numbers = self._random_numbers()
        self.story("{")
        if subject:
            self.wire.show(f"check: no worker has subscribed to {subject}")
        subject = subject or self.ask_subject
        return PendingAsk(subject, numbers, self.order(self.worker, "ask", subject, numbers, timeout_s))

    def _ask_and_await_request(self, timeout_s: float) -> PendingAsk:
        call = self._ask(timeout_s)
        self.until(lambda: self._requests_of(call), what='a request {"numbers": […]} on the subject', requirement=4)
        return call

    def _has_ended(self, call: PendingAsk) -> bool:
        """Return whether this call has ended. Each result travels in its own thread, so it may still be on its way."""
        self.worker.sync()
        if any(event["numbers"] == call.numbers for event in self.worker.heard("ask ended")):
            self.until(call.outcome.done, what="ask() to return")
        return call.outcome.done()

    def _random_numbers(self) -> list[int]:
        return [self.run.random.randrange(1, 10**6) for _ in range(3)]

    def _requests_of(self, call: PendingAsk) -> list[WireEvent]:
        """Return the requests that the learner's process has sent for this call."""
        requests = [event for event in self.wire.events if event.kind == "publish" and event.words == (call.subject,)]
        bodies = [(event, decoded(event)) for event in requests]
        return [event for event, body in bodies if isinstance(body, dict) and body.get("numbers") == call.numbers]

    def _reply(self, call: PendingAsk, reply: dict[str, Any]) -> None:
        """Wait for the request of this call, and send `reply` to its reply subject."""
        request = self.until(
            lambda: self._requests_of(call), what='a request {"numbers": […]} on the subject', requirement=4
        )[0]
        self.must(
            request.reply,
            misconception="",
            sentence="the request from ask() has no reply subject",
            expected="a reply subject",
            got="none",
            at=request,
            requirement=4,
        )
        self.command(self.worker, "flush")  # The server may not have registered the inbox yet.
        self.wire.show(f"check: its worker replies {json.dumps(reply)} to the request for {call.numbers}")
        self.send(request.reply, json.dumps(reply).encode())

    def _must_return_outcome(self, call: PendingAsk, status: str, value: object = None, **misconceptions: str) -> None:
        """Require ask() to return `status`, and `value` unless that is None.

        Each keyword argument names a wrong status and the misconception to report for it.
        """
        expected = f'("{status}", {"…" if value is None else json.dumps(value)})'
        self.until(lambda: is_obeyed(call.outcome), what=f"ask() to return {expected}")
        got = call.outcome.result().value
        got_status, got_value = got if isinstance(got, list) and len(got) == 2 else (got, None)
        is_correct = got_status == status and value in (None, got_value)
        self.must(
            is_correct,
            misconception=misconceptions.get(str(got_status), ""),
            sentence="ask() reported the wrong outcome",
            expected=expected,
            got=call.outcome.result(),
            at=call.outcome.reply,
            requirement=OUTCOME_REQUIREMENTS[status],
        )

    def _serve(self, worker: Child) -> None:
        """Call the learner's serve() in `worker`, and wait until the server has its subscription."""
        served = self.order(worker, "serve", self.serve_subject)
        self.until(lambda: is_obeyed(served), what="serve() to return its subscription", by=worker, requirement=1)
        self.must(
            served.result().value == "Subscription",
            misconception="",
            sentence=f"serve() returned {served.result()} instead of the subscription",
            expected="the result of nc.subscribe()",
            at=": serve returns ",
            requirement=1,
        )
        self.command(worker, "flush")

    def _send_request(self, *given: int) -> tuple[list[int], str]:
        """Send a request with the given or random numbers, and return the numbers and the reply subject."""
        numbers = [*given] or self._random_numbers()
        return numbers, self.request(self.serve_subject, json.dumps({"numbers": numbers}).encode())
