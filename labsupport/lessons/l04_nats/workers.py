"""The check of exercise 04.2: workers that share requests in a queue group, and a client that knows what it knows.

Queue groups and request/reply: https://docs.nats.io/nats-concepts/core-nats. A request on a subject that nobody has
subscribed to is answered by the server itself, with the status 503 ("no responders").
"""

from __future__ import annotations

import asyncio
import json
from concurrent.futures import Future
from typing import Any, NamedTuple

from labsupport.checks.answer import Child
from labsupport.checks.child import Tell
from labsupport.checks.nats import NatsStage, decoded, is_obeyed, obeying
from labsupport.checks.peer import Peer
from labsupport.checks.run import situation
from labsupport.checks.wire import WireEvent

SOON_S = 0.7  # a timeout given to ask(): the only short one, but longer than what the client sets by itself
LATE_S = 120.0  # a timeout given to ask() that must not run out during a check
REQUESTS = 20
BAD = {
    "numbers that cannot be added": b'{"numbers": [13]}',
    "a number that is none": b'{"numbers": [1, "two"]}',
    "nothing in it": b"{}",
    "bytes that are no JSON": b"\xff{",
}


async def run_both(given: Any, tell: Tell, check: Peer, url: str) -> None:
    """In the child: ask and serve when told to."""

    def compute(numbers: list[int]) -> int:
        if numbers == [13]:
            raise ArithmeticError('"13" brings bad luck')
        return sum(numbers)

    async def ask(*question: Any) -> Any:
        return await given.ask(nc, *question)

    async def serve(subject: str) -> str:
        return type(await given.serve(nc, subject, compute)).__name__

    async with obeying(tell, check, url, ask=ask, serve=serve) as nc:
        await asyncio.Event().wait()


class Question(NamedTuple):
    """What ask() was to ask for, which tells one question from another, and what comes of it."""

    numbers: list[int]
    outcome: Future


class Jobs(NatsStage):
    """Sums that are asked for on a subject, and two processes that can ask and serve."""

    passed = "each request was done by one of two workers; errors, silence and absence were told apart"

    def begin(self) -> None:
        super().begin()
        self.worker, self.other = (self.connect(who, run_both) for who in ("your first process", "your second process"))
        numbers = self.run.random.sample(range(100, 1000), 3)
        self.sums, self.more_sums, self.unserved = (f"jobs.sum{number}" for number in numbers)

    # ---------------------------------------------------------------- ask()

    @situation("ask: the worker is silent")
    def silent(self) -> None:
        """Two questions at once: the second may wait a moment only, the first far longer."""
        self.client.subscribe(self.sums)
        self.client.echo()
        self.patient, hasty = self._ask(LATE_S), self._ask(SOON_S)
        ended = self.happens(lambda: is_obeyed(hasty.outcome))
        what = f"the worker never answered; ask() was given {SOON_S} s, and still waits"
        self.must(ended, "no_timeout", what, '("unknown", …) when the time is up', "ask() does not return")
        self._must_say(hasty, "unknown", failed="timeout_means_failed", nobody="timeout_means_failed")
        count = len(self.until(lambda: self._requests(hasty), 'a request {"numbers": […]} on the subject'))
        what = f"ask() has sent its request {count} times, and the worker may do the job as often"
        self.must(count == 1, "asks_again", what, "one request", f"{count} requests")
        what = f"a question with a timeout of {LATE_S:g} s ended as early as one of {SOON_S} s"
        self.must(not self.patient.outcome.done(), "ignores_the_timeout", what, "each waits as long as it was told to")

    @situation("ask: nobody serves")
    def nobody(self) -> None:
        """Who has come so far waits as long as he was told to, so that the server's answer has surely reached him."""
        self._must_say(self._ask(LATE_S, self.unserved), "nobody", unknown="nobody_taken_for_unknown")

    @situation("ask: the worker answers, or reports an error")
    def answered(self) -> None:
        """It says what the worker said to this question, whatever that is; another one is still open."""
        for question, said in ((self._ask(LATE_S), 0), (self.patient, self.run.random.randrange(1, 1000))):
            gave_up = question.outcome.done()  # before there was an answer
            self._answer(question, {"sum": said})
            self._must_say(question, "done", said, unknown="ignores_the_timeout" if gave_up else "")
        for error in (f"machine {self.run.random.randrange(100)} is out of paper", ""):
            question = self._ask(LATE_S)
            self._answer(question, {"error": error})
            self._must_say(question, "failed", error, done="error_taken_for_result" if error else "")  # overlooked

    # ---------------------------------------------------------------- serve()

    @situation("serve: requests, some of which cannot be done")
    def requests(self) -> None:
        self._serve(self.other)
        self.story("{")
        numbers, inbox = self._request()
        answer = self.until(lambda: self.said(self.other, "publish"), "an answer to a request", by=self.other)[0]
        what = f"the answer went to {answer.words[0]}, and the client that asked listens on {inbox}"
        self.must(answer.words == (inbox,), "reply_to_wrong_subject", what)
        wanted, what = {"sum": sum(numbers)}, f"a request for the sum of {numbers} got another answer"
        self.must(decoded(answer) == wanted, "", what, json.dumps(wanted), answer)
        _, inbox = self._request()
        self.until(lambda: self.answers(inbox), "an answer to a second request", by=self.other)
        inboxes = {what: self.request(self.more_sums, body) for what, body in BAD.items()}
        _, last = self._request(7, -7)
        self.happens(lambda: all(map(self.answers, [*inboxes.values(), last])), by=self.other)
        what = "after requests that cannot be done your worker answers nobody any more"
        self.must(self.answers(last), "error_kills_the_worker", what, "an error as the answer, and the next job")
        self.must(self.answers(last) == [{"sum": 0}], "", "7 and -7 have a sum", 0, self.answers(last))
        for what, inbox in inboxes.items():
            answers = self.answers(inbox)
            is_error = len(answers) == 1 and isinstance(answers[0], dict) and "error" in answers[0]
            what = f"a request with {what} got {answers or 'no answer'}"
            self.must(is_error, "" if answers else "error_swallowed", what, '{"error": …}')

    @situation("serve: two workers")
    def shared(self) -> None:
        """Each request is for one of them."""
        self._serve(self.worker)
        self.story("{")
        inboxes = [self._request()[1] for _ in range(REQUESTS)]
        self.until(lambda: all(map(self.answers, inboxes)), "an answer to each request", by=self.other)
        for worker in (self.worker, self.other):
            self.command(worker, "flush")
        came = [event.words for event in self.events if event.kind == "deliver"].count((self.more_sums,))
        what = f"{came - REQUESTS} of {REQUESTS} requests were given to both workers"
        self.must(came == REQUESTS, "no_common_group", what, "each is given to one of them")
        answers = sum(len(self.answers(inbox)) for inbox in inboxes)
        self.must(answers == REQUESTS, "", f"{REQUESTS} requests got {answers} answers", "one each")

    # ---------------------------------------------------------------- questions and answers

    def _ask(self, timeout_s: float, subject: str = "") -> Question:
        numbers = self._numbers()
        self.story("{")
        self.wire.note(f"check: ask({numbers}, timeout_s={timeout_s:g})")
        return Question(numbers, self.order(self.worker, "ask", subject or self.sums, numbers, timeout_s))

    def _numbers(self) -> list[int]:
        return [self.run.random.randrange(1, 10**6) for _ in range(3)]

    def _requests(self, question: Question) -> list[WireEvent]:
        """The requests for a sum that have left the process."""
        asked = [event for event in self.wire.events if event.sent and event.words == (self.sums,)]
        said = [(event, decoded(event)) for event in asked]
        return [event for event, one in said if isinstance(one, dict) and one.get("numbers") == question.numbers]

    def _answer(self, question: Question, reply: dict[str, Any]) -> None:
        asked = self.until(lambda: self._requests(question), 'a request {"numbers": […]} on the subject')[0]
        self.must(asked.reply, "", "the request does not say where its answer belongs", "a reply subject", "none")
        self.command(self.worker, "flush")  # the server may not have heard yet who listens there
        self.send(asked.reply, json.dumps(reply).encode())

    def _must_say(self, question: Question, word: str, value: object = None, **mistakes: str) -> None:
        """The outcome of a question has to be this one; `mistakes` are the names of others."""
        wanted = f'("{word}", {"…" if value is None else json.dumps(value)})'
        self.until(lambda: is_obeyed(question.outcome), f"ask() to return {wanted}")
        got = question.outcome.result()
        first, second = got if isinstance(got, list) and len(got) == 2 else (got, None)
        right = first == word and value in (None, second)
        self.must(right, mistakes.get(str(first), ""), "ask() says something else than what happened", wanted, got)

    def _serve(self, worker: Child) -> None:
        served = self.order(worker, "serve", self.more_sums)
        self.until(lambda: is_obeyed(served), "serve() to return its subscription", by=worker)
        what = f"serve() has returned a {served.result()}"
        self.must(served.result() == "Subscription", "", what, "what nc.subscribe() returns")
        self.command(worker, "flush")

    def _request(self, *given: int) -> tuple[list[int], str]:
        numbers = [*given] or self._numbers()
        return numbers, self.request(self.more_sums, json.dumps({"numbers": numbers}).encode())
