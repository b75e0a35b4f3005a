"""Check exercise 02.1 by calling the learner's Greeter with valid, invalid, concurrent and canceled requests."""

from __future__ import annotations

import functools
import itertools
from collections.abc import Iterable
from typing import Any

from grpc import StatusCode

from labsupport.checks.run import situation
from labsupport.lessons.l02_grpc.checks.grpc_calls import Call, GrpcStage, run_server
from labsupport.lessons.l02_grpc.idl import KINDS, PEOPLE, idl
from labsupport.observe.wiretap import Stop

GREETINGS = {"cs": "Ahoj", "de": "Hallo", "en": "Hello", "es": "Hola", "fi": "Hei", "fr": "Bonjour", "it": "Ciao"}
REJECTION_CODES = {StatusCode.NOT_FOUND, StatusCode.INVALID_ARGUMENT}
CANCELED_LANGUAGES = 40  # A request that the client cancels asks for this many languages.
METHOD_REQUIREMENTS = {"SayHello": 2, "SayHelloInEach": 3, "SayHelloToAll": 4, "Chat": 5}
UNUSUAL_NAME = "de la Cruz-O'Neil, Zoë {0} %s"  # A greeting must not reformat a name, or use it as a template.
STREAM_LENGTH = 5  # This many responses of a stream must each arrive without delay.


def serve_greeter(given: Any, tell: Any, check: Any) -> None:
    """Serve the learner's Greeter in the child process, with the check providing the phrase lookup."""
    run_server(tell, check, "Greeter", given.Greeter(check.function("phrase")))


def _has_replies(call: Call, count: int) -> bool:
    return len(call.replies) >= count


class Greetings(GrpcStage):
    """The test cases of exercise 02.1."""

    passed = "all four methods returned the right responses and status codes, and handled concurrency and cancellation"
    service = "Greeter"
    gives = ("phrase",)

    def begin(self) -> None:
        self.people = itertools.cycle(self.run.random.sample(PEOPLE, len(PEOPLE)))
        self.serve(serve_greeter)

    def phrase(self, language: str) -> str:
        """Look up a greeting, ignoring the region (as in es-419) so that every lookup can use a unique code."""
        return GREETINGS[language.partition("-")[0]]

    def new_request(self, languages: int = 1) -> Any:
        """Return a request for the next person, with the given number of unique language codes."""
        random = self.run.random
        codes = [f"{random.choice(sorted(GREETINGS))}-{random.randrange(10**6):06}" for _ in range(languages)]
        return idl().HelloRequest(name=next(self.people), languages=codes)

    def must_greet(self, call: Call, *requests: Any, misconception: str = "", sentence: str = "") -> None:
        """Require the call to end with OK and with the responses that these requests should produce."""
        lines = [[f"{self.phrase(code)}, {request.name}!" for code in request.languages] for request in requests]
        expected = [" ".join(each) for each in lines] if call.name == "Chat" else list(itertools.chain(*lines))
        if not call.method.streams_responses:
            expected = [" ".join(expected)]
        is_correct = self.finish(call).status is StatusCode.OK and [reply.message for reply in call.replies] == expected
        sentence = sentence or f"{call.name} ({KINDS[call.name]}) did not return the expected greetings"
        counts = [reply.message.count("!") for reply in call.replies]
        is_complete = call.status is StatusCode.OK and counts == [message.count("!") for message in expected]
        # If each response has its number of greetings, their form or order is wrong, except for that of the requests.
        has_same_words = [reply.message.split() for reply in call.replies] == [each.split() for each in expected]
        has_wrong_form = is_complete and (call.name != "SayHelloToAll" or has_same_words)
        self.must(
            is_correct,
            misconception=misconception,
            sentence=sentence,
            expected=f"{', '.join(map(repr, expected))}, then OK",
            got=call,
            at=call.ending,
            requirement=1 if has_wrong_form else METHOD_REQUIREMENTS[call.name],
        )

    @situation("the example: SayHello greets Ada in two languages", requirement=2)
    def example(self) -> None:
        request = idl().HelloRequest(name="Ada", languages=["en", "es"])
        self.must_greet(self.call("SayHello", request), request)

    @situation("other valid calls to SayHello", requirement=2)
    def unary_calls(self) -> None:
        self.valid_calls(["SayHello"])

    @situation("valid calls to SayHelloInEach", requirement=3)
    def response_streams(self) -> None:
        self.valid_calls(["SayHelloInEach"])

    @situation("valid calls to SayHelloToAll", requirement=4)
    def request_streams(self) -> None:
        self.valid_calls(["SayHelloToAll"])

    @situation("a valid call of each kind", requirement=1)
    def valid_calls(self, methods: Iterable[str] = KINDS) -> None:
        ada = self.new_request(2)
        bob = self.new_request(2)
        # The repeated name exposes responses that are cached by name.
        requests = [ada, bob, idl().HelloRequest(name=ada.name, languages=bob.languages)]
        ada.languages.extend([*self.new_request(3).languages, ada.languages[0]])
        requests += [bob, idl().HelloRequest(name=UNUSUAL_NAME, languages=ada.languages[:2])]
        self.run.random.shuffle(requests)
        for method in methods:
            self.story()
            if self.methods[method].streams_requests:
                self.must_greet(self.call(method, *requests), *requests)
            else:
                for request in requests:
                    self.must_greet(self.call(method, request), request)
            self.story()
            self.must_greet_nobody(method)

    def must_greet_nobody(self, method: str) -> None:
        """Make a valid call that produces no greeting, because it has no languages or no requests."""
        requests = [] if method == "SayHelloToAll" else [self.new_request(0)]
        self.must_greet(self.call(method, *requests), *requests)

    @situation("a request with an empty name", requirement=6)
    def empty_name(self) -> None:
        for request in (idl().HelloRequest(languages=self.new_request(2).languages), idl().HelloRequest()):
            self.must_reject(request, expected=StatusCode.INVALID_ARGUMENT, description="an empty name")

    @situation("a request with an unknown language", requirement=6)
    def unknown_language(self) -> None:
        request = idl().HelloRequest(name=next(self.people), languages=["tlh", *self.new_request().languages])
        self.must_reject(request, expected=StatusCode.NOT_FOUND, description="an unknown language")
        request = self.new_request(2)
        request.languages.append("tlh")
        self.must_reject(request, expected=StatusCode.NOT_FOUND, description="an unknown language", greetings=2)

    def must_reject(self, invalid_request: Any, expected: StatusCode, description: str, greetings: int = 0) -> None:
        """Send an invalid request to each method; in a request stream, send it among two valid ones.

        The request produces this many `greetings` before its error.
        """
        calls = [(method, 1) for method in KINDS]
        calls += [(method, self.run.random.choice([0, 2])) for method in ("SayHelloToAll", "Chat")]
        for method, position in calls:
            self.story()
            requests = [self.new_request(), self.new_request()] if self.methods[method].streams_requests else []
            requests.insert(position, invalid_request)
            call = self.call(method, *requests)
            allowed_replies = {"Chat": position, "SayHelloInEach": greetings}.get(method, 0)
            stopped_responding = len(call.replies) <= allowed_replies
            misconceptions = {
                "bare_exception": call.status is StatusCode.UNKNOWN and not call.aborts and not self.failed_to_abort(),
                "empty_name_answered_ok": call.status is StatusCode.OK and not invalid_request.name,
                "catches_its_own_abort": len(call.aborts) > 1,
                "one_code_for_every_error": call.status in REJECTION_CODES - {expected},
                "goes_on_after_the_error": call.status is expected and not call.aborts,
            }
            fault = "sent further responses first" if call.status is expected else "did not"
            self.must(
                call.status is expected and stopped_responding,
                misconception=misconceptions,
                sentence=f"{method} must end with {expected.name} as soon as it receives {description}, but it {fault}",
                expected=f"{expected.name}, with no further responses",
                got=call,
                at=call.ending,
            )

    def failed_to_abort(self) -> bool:
        """Return whether an exception came from a line that was about to call `abort`."""
        self.worker.sync()
        return any(".abort(" in frame.source for failure in self.worker.noticed for frame in failure.frames)

    def call_and_hold_lookup(self, method: str) -> tuple[Call, Any, Stop]:
        """Start a call and block its second lookup; return the call, its request and the stop that blocks it."""
        request = self.new_request(3)
        others = [call for call in self.calls if not call.status]
        held = self.wire.stop_at(self.calling("phrase", lambda language: language == request.languages[1]))
        call = self.start_call(method, request)
        call.close_requests()
        sentence = f"{method} never looked up its second language{' while other calls were blocked' if others else ''}"
        self.must(
            self.happens(lambda: held.reached),
            misconception={"one_caller_at_a_time": others and not call.status},
            sentence=sentence,
            at=f": {method}",
        )
        return call, request, held

    @situation("concurrent calls with slow lookups", requirement=8)
    def concurrent_slow_lookups(self) -> None:
        slow = [self.call_and_hold_lookup(method) for method in KINDS]
        quick = []
        for method in KINDS:
            request = self.new_request(2)
            quick.append((self.start_call(method, request), request))
        # A lock or a shared future for each language would block this call.
        request = idl().HelloRequest(name=next(self.people), languages=[each.languages[1] for _, each, _ in slow])
        quick.append((self.start_call("SayHello", request), request))
        for call, _ in quick:
            sentence = f"{call.name} did not respond while other calls were waiting for slow lookups"
            self.finish(call, misconception="one_caller_at_a_time", sentence=sentence)
        for _, _, held in slow:
            self.let_go(held)
        for call, request in [*quick, *((call, request) for call, request, _ in slow)]:
            sentence = f"{call.name} returned the wrong greetings while other calls were running"
            self.must_greet(call, request, misconception="state_shared_between_calls", sentence=sentence)

    @situation("a response stream with a slow second lookup", requirement=3)
    def slow_lookup_in_response_stream(self) -> None:
        request = self.new_request(STREAM_LENGTH)
        stops = [self.wire.stop_at(self.calling("phrase", code.__eq__)) for code in request.languages[1:]]
        call = self.start_call("SayHelloInEach", request)
        for number, held in enumerate(stops, 1):
            early = self.happens(functools.partial(_has_replies, call, number))
            self.let_go(held)
            self.must(
                early,
                misconception="replies_collected_first",
                sentence=f"SayHelloInEach did not send greeting {number} while it was looking up the next one",
                expected="each response as soon as its lookup finishes",
                got="no response",
                at=held.event,
            )
        self.must_greet(call, request)

    @situation("a client that waits for each response before it sends the next request", requirement=5)
    def client_waits_for_each_response(self) -> None:
        requests = [self.new_request() for _ in range(STREAM_LENGTH)]
        chat = self.start_call("Chat", requests[0])
        unanswered = 0
        for number, request in enumerate(requests[1:], 1):
            if not unanswered and not self.happens(functools.partial(_has_replies, chat, number)):
                unanswered = number
            chat.send(request)
        self.must_greet(chat, *requests)
        self.must(
            not unanswered,
            misconception="bidi_reads_everything_first",
            sentence=f"Chat did not respond to request {unanswered} until the client had sent more",
            expected="a response to each request as it arrives",
            at=": Chat response",
        )

    @situation("a client that cancels a call in progress", requirement=7)
    def client_cancels(self) -> None:
        for method in KINDS:
            self.story()
            request = self.new_request(CANCELED_LANGUAGES)
            next_one = self.new_request(CANCELED_LANGUAGES)
            held = [self.wire.stop_at(self.calling("phrase", code.__eq__)) for code in request.languages]
            call = self.start_call(method, request)
            call.close_requests()
            self.until(lambda: self.calls_of("phrase"), what=f"{method} to look up a language")
            self.cancel_call(call)
            before = len(self.calls_of("phrase"))
            for stop in held:
                stop.release()
            self.wait_for_handler(call)
            # A second call of the same length gives any queued or background work of the first call time to run.
            self.must_greet(self.call(method, next_one), next_one)
            after = len(self.calls_of("phrase")) - before - CANCELED_LANGUAGES
            sentence = f"{method} looked up {after} more languages after the client had canceled the call"
            lookups = list(filter(self.calling("phrase"), self.events))
            needless = filter(self.calling("phrase", set(request.languages).__contains__), lookups[before:])
            self.about = ("cancels", *request.languages[:9])  # The evidence omits the second call.
            self.must(
                after < CANCELED_LANGUAGES // 2,
                misconception="ignores_cancellation",
                sentence=sentence,
                expected="no further lookups",
                got=f"{after} lookups",
                at=next(needless, None),
            )
