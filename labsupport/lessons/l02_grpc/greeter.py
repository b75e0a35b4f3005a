"""Check of 02.1: a client calls the learner's Greeter in all four ways, well and badly, side by side, and leaves."""

from __future__ import annotations

import itertools
from typing import Any

from grpc import StatusCode

from labsupport.checks.run import situation
from labsupport.checks.wire import Stop
from labsupport.lessons.l02_grpc.grpc_calls import Call, GrpcStage, host
from labsupport.lessons.l02_grpc.idl import KINDS, PEOPLE, idl

WORDS = {"cs": "Ahoj", "de": "Hallo", "en": "Hello", "es": "Hola", "fi": "Hei", "fr": "Bonjour", "it": "Ciao"}
REFUSALS = {StatusCode.NOT_FOUND, StatusCode.INVALID_ARGUMENT}
MANY = 40  # languages, in the request of a caller who leaves


def serve_greeter(given: Any, tell: Any, check: Any) -> None:
    """In the child: the learner's Greeter; the dictionary that it asks is the check's."""
    host(tell, check, "Greeter", given.Greeter(check.function("phrase")))


class Greetings(GrpcStage):
    """The situations of 02.1."""

    passed = "four kinds of call: replies, codes, order, calls side by side, callers who leave"
    service, gives = "Greeter", ("phrase",)

    def begin(self) -> None:
        self.people = itertools.cycle(self.run.random.sample(PEOPLE, len(PEOPLE)))
        self.serve(serve_greeter)

    def phrase(self, language: str) -> str:
        """The dictionary; regions of a language (es-419) greet alike, so that there is always one not asked for yet."""
        return WORDS[language.partition("-")[0]]

    def greeting(self, languages: int = 1) -> Any:
        """A request for the next person, in so many languages that nobody has asked for."""
        draw = self.run.random
        codes = [f"{draw.choice(sorted(WORDS))}-{draw.randrange(10**6):06}" for _ in range(languages)]
        return idl().HelloRequest(name=next(self.people), languages=codes)

    def must_greet(self, call: Call, *requests: Any, name: str = "", said: str = "") -> None:
        """The call ends well, with the replies that are owed to these requests."""
        lines = [[f"{self.phrase(code)}, {request.name}!" for code in request.languages] for request in requests]
        wanted = [" ".join(each) for each in lines] if call.name == "Chat" else list(itertools.chain(*lines))
        if not call.method.gives_many:
            wanted = [" ".join(wanted)]
        right = self.finish(call).status is StatusCode.OK and [reply.message for reply in call.replies] == wanted
        said = said or f"{call.name} ({KINDS[call.name]}) did not answer as it should"
        self.must(right, name, said, f"{', '.join(map(repr, wanted))}, then OK", call)

    @situation("one call of each kind")
    def answers(self) -> None:
        ada, bob = self.greeting(2), self.greeting(2)
        requests = [ada, bob, idl().HelloRequest(name=ada.name, languages=bob.languages)]  # nothing is to be kept
        for method in KINDS:
            self.story()
            for each in [requests] if self.methods[method].takes_many else [[one] for one in requests]:
                self.must_greet(self.call(method, *each), *each)

    @situation("a request without a name")
    def needs_a_name(self) -> None:
        for request in (idl().HelloRequest(languages=self.greeting(2).languages), idl().HelloRequest()):
            self.must_refuse(request, StatusCode.INVALID_ARGUMENT, "an empty name")

    @situation("a language that is not in the dictionary")
    def knows_its_limits(self) -> None:
        request = idl().HelloRequest(name=next(self.people), languages=["tlh", *self.greeting().languages])
        self.must_refuse(request, StatusCode.NOT_FOUND, "an unknown language")

    def must_refuse(self, bad: Any, wanted: StatusCode, what: str) -> None:
        """The same bad request in each kind of call, in a stream between two good ones."""
        for method in KINDS:
            self.story()
            requests = [self.greeting(), bad, self.greeting()] if self.methods[method].takes_many else [bad]
            call = self.call(method, *requests)
            silent = len(call.replies) <= (method == "Chat")  # which has answered the good request before
            names = {
                "bare_exception": call.status is StatusCode.UNKNOWN and not call.aborts,
                "empty_name_answered_ok": call.status is StatusCode.OK and not bad.name,
                "catches_its_own_abort": len(call.aborts) > 1,
                "one_code_for_every_error": call.status in REFUSALS - {wanted},
                "goes_on_after_the_error": call.status is wanted,
            }
            said = f"{method} met {what}, and did not end as it should"
            self.must(call.status is wanted and silent, names, said, f"{wanted.name}, and nothing more", call)

    def caught(self, method: str) -> tuple[Call, Any, Stop]:
        """A call whose method waits for its second language, its request, and the stop that holds the look-up."""
        request, others = self.greeting(3), [call for call in self.calls if not call.status]
        held = self.wire.stop_at(self.calling("phrase", lambda language: language == request.languages[1]))
        call = self.dial(method, request)
        call.end()
        said = f"{method} does not get to its second language{' while others wait for theirs' if others else ''}"
        self.must(self.happens(lambda: held.reached), {"one_caller_at_a_time": others}, said)
        return call, request, held

    @situation("several callers at the same time")
    def keeps_calls_apart(self) -> None:
        slow = [self.caught(method) for method in KINDS]
        quick = [(self.dial(method, request), request) for method in KINDS for request in [self.greeting(2)]]
        for call, _ in quick:
            said = f"while others wait for what is looked up for them, a caller of {call.name} gets no answer"
            self.finish(call, "one_caller_at_a_time", said)
        for _, _, held in slow:
            self.let_go(held)
        for call, request in [*quick, *((call, request) for call, request, _ in slow)]:
            said = f"calls went on at the same time, and a caller of {call.name} has got what is not its own"
            self.must_greet(call, request, name="state_shared_between_calls", said=said)

    @situation("greetings that are found one after the other")
    def sends_what_it_has(self) -> None:
        call, request, held = self.caught("SayHelloInEach")
        early = self.happens(lambda: call.replies)
        self.let_go(held)
        said = "SayHelloInEach had found the first greeting, and kept it until it had found the second"
        self.must(early, "replies_collected_first", said, "each reply as soon as it is found", "nothing until then")
        self.must_greet(call, request)

    @situation("a conversation, in which each side waits for the other")
    def converses(self) -> None:
        first, second = self.greeting(), self.greeting()
        chat = self.dial("Chat", first)
        answered = self.happens(lambda: chat.replies)
        chat.say(second)
        self.must_greet(chat, first, second)
        said = "Chat did not answer before its caller had said all"
        self.must(answered, "bidi_reads_everything_first", said, "a reply to each request")

    @situation("a caller who leaves in the middle of the work")
    def stops_for_nobody(self) -> None:
        for method in KINDS:
            self.story()
            request, next_one = self.greeting(MANY), self.greeting(MANY)
            held = [self.wire.stop_at(self.calling("phrase", code.__eq__)) for code in request.languages]
            call = self.dial(method, request)
            call.end()
            self.until(lambda: self.calls_of("phrase"), f"{method} to look up a language")
            self.leave(call)
            before = len(self.calls_of("phrase"))
            for stop in held:
                stop.release()
            self.is_left(call)
            # Behind all that still waits in a pool; and who goes on in a thread of his own has as many turns meanwhile.
            self.must_greet(self.call(method, next_one), next_one)
            after = len(self.calls_of("phrase")) - before - MANY
            said = f"its caller had left, and {method} looked up {after} more languages"
            self.about = ("gives up", *request.languages[:9])  # and not the next caller's, who is served
            self.must(after < MANY // 2, "ignores_cancellation", said, "the end of the work", "a reply for nobody")
