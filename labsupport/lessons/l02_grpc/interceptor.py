"""Check of 02.2: friends, strangers and thieves call a Greeter of ours behind the learner's interceptor."""

from __future__ import annotations

import functools
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from grpc import StatusCode

from labsupport.checks.rpc import one_line
from labsupport.checks.run import situation
from labsupport.lessons.l02_grpc.grpc_calls import Accident, Call, GrpcStage, host
from labsupport.lessons.l02_grpc.idl import KINDS, Method, idl

# What our methods do for requests with these names, and what their callers get.
CODES = {"aborts": StatusCode.NOT_FOUND, "sets a code": StatusCode.OUT_OF_RANGE, "raises": StatusCode.UNKNOWN}

# What may be recorded of a call.
ANYTHING = ("nothing", *map(str, StatusCode))
OK, UNKNOWN = str(StatusCode.OK), str(StatusCode.UNKNOWN)


def scripted_greeter(greet: Callable[[str], object]) -> Any:
    """In the child: a Greeter in which a request's name says how its method goes on; `greet` hears it first."""
    import greeter_pb2

    class Greeter:
        def SayHello(self, request: Any, context: Any) -> Any:
            greet(request.name)
            if request.name == "aborts":
                context.abort(CODES["aborts"], "as you asked")
            if request.name == "raises":
                raise Accident("as you asked")
            if request.name == "sets a code":
                context.set_code(CODES["sets a code"])
            return greeter_pb2.HelloResponse(message=f"Hello, {request.name}!")

        def SayHelloInEach(self, request: Any, context: Any) -> Iterator[Any]:
            yield greeter_pb2.HelloResponse(message="first")
            while request.name == "goes on":
                time.sleep(0.01)
                yield greeter_pb2.HelloResponse(message="and on")
            yield self.SayHello(request, context)

        def SayHelloToAll(self, requests: Any, context: Any) -> Any:
            return [self.SayHello(request, context) for request in requests][-1]

        def Chat(self, requests: Any, context: Any) -> Iterator[Any]:
            for request in requests:
                yield self.SayHello(request, context)

    return Greeter()


def serve_guarded(given: Any, tell: Any, check: Any, token: str) -> None:
    """In the child: a Greeter of ours behind the learner's Guard."""
    log, record = check.function("log"), check.function("record")

    def shown(code: Any) -> str:
        return str(code) if isinstance(code, StatusCode) else repr(code)

    guard = given.Guard(token, lambda line: log(str(line)), lambda method, code: record(str(method), shown(code)))
    host(tell, check, "Greeter", scripted_greeter(check.function("greet")), guard)


class Gate(GrpcStage):
    """The situations of 02.2."""

    passed = "who may call, what callers see, what is recorded and logged, in four kinds of call"
    service, gives = "Greeter", ("log", "record", "greet")

    def begin(self) -> None:
        self.token = "secret-" + "".join(self.run.random.choices("abcdefghjkmnpqrstuvwxyz23456789", k=12))
        self.serve(serve_guarded, token=self.token)

    def come(self, method: str, *names: str, shows: str = "the token") -> Call:
        """Begin a call, with an authorization or without one."""
        shown = shows.replace("the token", f"Bearer {self.token}")
        self.note(f"client: authorization: {shown}" if shown else "client: no authorization")
        requests = [idl().HelloRequest(name=name) for name in names]
        return self.dial(method, *requests, metadata=[("authorization", shown)] if shown else [])

    def must_be_counted(self, *calls: Call, names: Mapping[str, str] | None = None) -> None:
        """Each of these calls was recorded once, as its caller saw it, and is on a line of the log.

        Args:
            names: misconceptions, by what was recorded instead of the right code.
        """
        for call in calls:
            self.is_left(self.finish(call))  # whatever your code records twice it has recorded twice
        self.happens(lambda: len(self.calls_of("record")) >= len(calls) and all(map(self.is_logged, calls)))
        recorded = [(method.rpartition("/")[2], code) for method, code in self.calls_of("record")]
        for call in calls:
            wanted = call.name, str(call.status)
            got = next((code for name, code in recorded if name == call.name), "nothing")
            said = f"how {call.name} ended for its caller is not what was recorded"
            self.must(wanted in recorded, (names or {}).get(got, ""), said, wanted[1], got)
            recorded.remove(wanted)
            self.must(self.is_logged(call), "", "no line of the log has the method and how it ended", ", ".join(wanted))
        self.must(not recorded, "", "more was recorded than there were calls", len(calls), recorded)

    def is_logged(self, call: Call) -> bool:
        """Whether a line of the log has its method, and how it ended."""
        code = str(call.status).partition(".")[2]
        return any(call.name in line and code in line for (line,) in self.calls_of("log"))

    @situation("callers who show the token, in each kind of call")
    def lets_friends_in(self) -> None:
        calls = [self.finish(self.come(method, "Ada")) for method in KINDS]
        self.happens(lambda: len(self.calls_of("record")) >= len(calls))
        counted = [method.rpartition("/")[2] for method, _ in self.calls_of("record")]
        lacking = [call.name for call in calls if call.status is not StatusCode.OK or call.name not in counted]
        names = {"only_unary_covered": lacking == [method for method in KINDS if method != "SayHello"]}
        self.must(not lacking, names, "callers with the token got no answer, or were not recorded", "none", lacking)
        self.must_be_counted(*calls)

    @situation("callers without the token, or with a wrong one")
    def keeps_others_out(self) -> None:
        some = self.token[: self.run.random.randrange(8, 18)]
        for method in KINDS:
            self.must_refuse(method, "")
        for wrong in ("Bearer ", f"Bearer {some}", f"Bearer {self.token.upper()}", "the tokens", self.token, "Basic x"):
            self.must_refuse(self.run.random.choice(sorted(KINDS)), wrong)

    def must_refuse(self, method: str, shows: str) -> None:
        """The caller is told to show who it is, our method does not run, and all of it is recorded."""
        self.story()
        call = self.finish(self.come(method, "Mallory", shows=shows))
        ran, told = bool(self.calls_of("greet")), self.token in call.details
        names = {
            "any_token_will_do": ran and shows not in ("", self.token),
            "secret_in_the_refusal": told,
            "raises_instead_of_aborting": call.status is StatusCode.UNKNOWN,
            "refused_as_missing": call.status is StatusCode.UNIMPLEMENTED and not call.aborts,
            "permission_denied_for_strangers": call.status is StatusCode.PERMISSION_DENIED,
        }
        refused = call.status is StatusCode.UNAUTHENTICATED and not ran and not told
        said, got = f"{method} was called without the right authorization", f"{call}{', and the method ran' * ran}"
        self.must(refused, names, said, "UNAUTHENTICATED, before the method runs", got)
        self.must_be_counted(call, names={"nothing": "metrics_skip_failed_calls", UNKNOWN: "abort_counted_as_accident"})

    @situation("a stranger who opens a stream, and says nothing")
    def refuses_at_once(self) -> None:
        name, said = "refuses_after_the_first_request", "a stranger opened a stream, said nothing, and may stay"
        for method in ("SayHelloToAll", "Chat"):
            self.story()
            silent = self.come(method, shows="")
            ended = self.happens(functools.partial(getattr, silent, "status"))
            self.must(ended, name, said, "UNAUTHENTICATED at once", "no end")
            self.must_be_counted(silent)  # what is recorded late would be taken for the next caller's

    @situation("a conversation")
    def hands_on_each_reply(self) -> None:
        chat = self.come("Chat", "Ada")
        answered, said = self.happens(lambda: chat.replies), "Chat sent no reply while its caller had more to say"
        self.must(answered, "stream_collected_first", said, "each reply as the method yields it", "silence")
        early, said = self.calls_of("record"), "a stream was recorded before it had ended"
        self.must(not early, "stream_counted_when_it_starts", said, "no record yet", early)
        self.must_be_counted(chat)

    @situation("methods that set a code, abort, or raise")
    def counts_failures(self) -> None:
        names = {"aborts": {UNKNOWN: "abort_counted_as_accident"}, "raises": {OK: "crash_counted_as_ok"}}
        for method in KINDS:
            for name, wanted in CODES.items():
                self.story()
                call = self.finish(self.come(method, name))
                said = f"a method {name}, and its caller gets another code than without your Guard"
                self.must(call.status is wanted, "", said, wanted, call)
                self.must_be_counted(call, names={"nothing": "metrics_skip_failed_calls"} | names.get(name, {}))

    @situation("a call that comes and ends in the middle of another")
    def keeps_calls_apart(self) -> None:
        chat = self.come("Chat", "Ada")
        self.until(lambda: chat.replies, "a reply of Chat")
        other = self.finish(self.come("SayHello", "aborts"))
        self.must_be_counted(other, chat, names=dict.fromkeys(ANYTHING, "state_shared_between_calls"))

    @situation("a method that the server does not have")
    def leaves_unknown_methods_alone(self) -> None:
        call = self.channel.unary_unary("/greeter.Greeter/Bow", idl().HelloRequest.SerializeToString)
        self.methods["Bow"] = Method("Bow", call, False, False)
        for shows in ("the token", ""):
            self.story()
            bow = self.finish(self.come("Bow", "Ada", shows=shows))
            names = {"unknown_method_crashes": bow.status is StatusCode.UNKNOWN}
            said = "somebody called a method that the server does not have"
            self.must(bow.status is StatusCode.UNIMPLEMENTED, names, said, "UNIMPLEMENTED, as without your Guard", bow)

    @situation("a look for the token, in the log and on the screen")
    def keeps_the_secret(self) -> None:
        logged = [event.words[0] for event in self.wire.events if event.name == "log"]
        lines = [one_line(line) for line in (*logged, *self.worker.printed.splitlines()) if self.token in line]
        said = "the token is in what your Guard logs or prints"
        self.must(not lines, "secret_in_log_line", said, "no token", "the token", *lines[:1])

    @situation("a caller who leaves in the middle of a stream")
    def counts_those_who_leave(self) -> None:
        call = self.come("SayHelloInEach", "goes on")
        self.until(lambda: call.replies, "a first reply of SayHelloInEach")
        self.leave(call)
        self.must_be_counted(call, names=dict.fromkeys(ANYTHING, "misses_callers_who_leave"))
