"""Check task T.2 against a real gRPC server whose first calls fail.

The verdict follows from the outcome that each call really had, so a call that a busy machine delays is only one more
failure to retry.
"""

from __future__ import annotations

import contextlib
import importlib
import threading
from collections.abc import Iterator
from concurrent import futures
from typing import Any, NamedTuple

import grpc

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.lessons.tour.checks import CUSTOMERS
from labsupport.lessons.tour.checks.except_clauses import clause_that_missed
from labsupport.lessons.tour.stubs import generated
from labsupport.observe.child.clock import CLOCK
from labsupport.observe.child.recording.recorder import message_of
from labsupport.observe.child.returned import quote

MAX_CALLS = 3
MAX_TIMEOUT_S = 1.0
SHORTENED_TIMEOUT_S = 0.02  # A call that will get no reply waits this long, and the answer's clock skips the rest.
NO_REPLY = "DEADLINE_EXCEEDED"
NOT_A_REQUEST = "INTERNAL"  # The client could not serialize its argument.
REFUSED = "UNAVAILABLE"  # An answer may treat any status but these two as permanent.
IN_FIELD = "which is in the response's field `message`"


def preload() -> None:
    """Import what the generated modules need."""
    importlib.import_module("google.protobuf.internal.builder")


class Greeting(NamedTuple):
    """How one call of `greet` ended, and the timeout and the status of each call that it made.

    Attributes:
        wrong_clause: The `except` clause that did not catch a failed call, such as "except TimeoutError".
    """

    outcome: str
    has_raised: bool
    is_last_error: bool
    calls: list[tuple[float | None, str]]
    wrong_clause: str = ""


class FaultyCalls(grpc.UnaryUnaryClientInterceptor):
    """Asks the server to fail the first calls with the statuses in `faults`, and records each call."""

    def __init__(self, faults: list[str]) -> None:
        self.faults = iter(faults)
        self.calls: list[tuple[float | None, str]] = []
        self.last: Any = None

    def intercept_unary_unary(self, continuation: Any, details: Any, request: Any) -> Any:
        timeout_s = details.timeout
        fault = next(self.faults, "OK")
        if fault == NO_REPLY:
            CLOCK.advance(max(timeout_s or 0, 0))
            details = details._replace(timeout=SHORTENED_TIMEOUT_S)
        self.last = continuation(details._replace(metadata=[("fault", fault)]), request)
        self.calls.append((timeout_s, self.last.code().name))
        return self.last


@contextlib.contextmanager
def channel_to_greeter(messages: Any, services: Any) -> Iterator[grpc.Channel]:
    def say_hello(request: Any, context: grpc.ServicerContext) -> Any:
        fault = str(dict(context.invocation_metadata())["fault"])
        if fault == REFUSED:
            context.abort(grpc.StatusCode.UNAVAILABLE, "the server is restarting")
        if fault == NO_REPLY:
            is_over = threading.Event()
            if context.add_callback(is_over.set):
                is_over.wait()
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "Deadline Exceeded")
        return messages.HelloResponse(message="Hello, " + request.name)

    greeter = services.GreeterServicer()
    greeter.SayHello = say_hello
    server = grpc.server(futures.ThreadPoolExecutor())
    services.add_GreeterServicer_to_server(greeter, server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        with grpc.insecure_channel(f"127.0.0.1:{port}", options=[("grpc.enable_http_proxy", 0)]) as channel:
            yield channel
    finally:
        server.stop(grace=None).wait()


def misreads(error: Exception, response_class: type) -> bool:
    """Return whether an exception comes from looking for the greeting where the response does not have it."""
    if isinstance(error, AttributeError):
        return isinstance(error.obj, response_class)
    return isinstance(error, TypeError) and response_class.__name__ in str(error)


def greet_all(given: Any, tell: Any, customers: list[str], faults: list[str]) -> list[Greeting]:
    messages = importlib.import_module("hello_pb2")
    services = importlib.import_module("hello_pb2_grpc")
    CLOCK.skip_sleeps()

    def greet(channel: grpc.Channel, customer: str) -> Greeting:
        log = FaultyCalls(faults)
        stub = services.GreeterStub(grpc.intercept_channel(channel, log))
        try:
            result = given.greet(stub, messages.HelloRequest(name=customer))
        except Exception as error:
            statuses = [status for _, status in log.calls]
            # A clause that names no exception class at all raises another error while it examines the first one.
            is_from_call = isinstance(log.last, grpc.RpcError) and log.last in (error, error.__context__)
            clause = clause_that_missed(log.last) if is_from_call else ""
            if isinstance(error, grpc.Call):
                outcome = f"an RpcError with the status {error.code().name}"
                return Greeting(outcome, True, error is log.last, log.calls, clause)
            is_exhausted = "OK" not in statuses and len(statuses) >= MAX_CALLS
            is_judged = clause or is_exhausted or misreads(error, messages.HelloResponse)
            if not is_judged or isinstance(error, NotImplementedError):
                raise
            outcome = f"{type(error).__name__}: {message_of(error)}".removesuffix(": ")
            return Greeting(outcome, True, False, log.calls, clause)
        if isinstance(result, grpc.RpcError):
            return Greeting("the error as a value", False, False, log.calls)
        outcome = "the whole HelloResponse" if isinstance(result, messages.HelloResponse) else quote(result)
        return Greeting(outcome, False, False, log.calls)

    with channel_to_greeter(messages, services) as channel:
        return [greet(channel, customer) for customer in customers]


class Retrying(Stage):
    """The test cases of task T.2."""

    passed = "your client got its greeting despite two lost replies, and gave up when it had to"
    has_retried = False  # Until it has, a function may have its three attempts, but catch the wrong exception.

    @situation("the first call succeeds", requirement=1)
    def success(self) -> None:
        self.greet([])

    @situation("two calls get no reply", requirement=1)
    def lost_replies(self) -> None:
        self.greet([NO_REPLY, NO_REPLY])

    @situation("three calls fail", requirement=4)
    def outage(self) -> None:
        self.greet([REFUSED, REFUSED, NO_REPLY])
        self.greet([NO_REPLY, NO_REPLY, REFUSED])

    @situation("one client greets three customers, and each first call fails", requirement=3)
    def further_customers(self) -> None:
        self.greet([REFUSED], count=3)

    def greet(self, faults: list[str], count: int = 1) -> None:
        customers = self.run.random.sample(CUSTOMERS, count)
        client = self.launch("client", greet_all, path=generated("hello.proto"), customers=customers, faults=faults)
        for customer, fields in zip(customers, client.result(), strict=True):
            self.require_retries(customer, len(faults), Greeting(*fields))

    def require_retries(self, customer: str, failures: int, ending: Greeting) -> None:
        self.run.scene.expects_exceptions = True  # The line whose call we have made fail is not the mistake.
        outcome = ending.outcome
        self.calls = ending.calls
        self.must(self.calls, misconception="", sentence="your function sent no request to the server", requirement=1)
        self.must(
            all(status != NOT_A_REQUEST for _, status in self.calls),
            misconception="",
            sentence="your function passed SayHello something that is not a HelloRequest; pass it `request`",
            requirement=1,
        )
        for timeout_s, _ in self.calls:
            self.must(
                timeout_s is not None and timeout_s <= MAX_TIMEOUT_S,
                misconception={"no_deadline": timeout_s is None},
                sentence=f"your call could wait {'forever' if timeout_s is None else f'for {timeout_s:g} s'}",
                requirement=2,
            )
            self.must(
                (timeout_s or 0) > 0,
                misconception="",
                sentence="your function made a call whose deadline had already passed, so it could not succeed",
                requirement=3,
            )
        statuses = [status for _, status in self.calls]
        self.has_retried |= len(statuses) > 1
        self.must(
            "OK" not in statuses[:-1],
            misconception="",
            sentence=f"your function called again although it already had the greeting, {IN_FIELD}",
            requirement=1,
        )
        self.must(
            len(statuses) <= MAX_CALLS, misconception="", sentence="your function made a fourth call", requirement=3
        )
        if "OK" in statuses:
            greeting = repr(f"Hello, {customer}")
            self.must(
                outcome == greeting,
                misconception="",
                sentence=f"your function did not return the text of the greeting, {IN_FIELD}",
                expected=greeting,
                got=outcome,
                requirement=1,
            )
            return
        self.must(
            not ending.wrong_clause or len(statuses) == MAX_CALLS,
            misconception="",
            sentence=(
                f"your `{ending.wrong_clause}` names the wrong class: call {len(statuses)} failed with {statuses[-1]}, "
                "and gRPC raises `grpc.RpcError` for every status"
            ),
            got=f"{outcome}, which escaped from your function",
            requirement=3,
        )
        self.must(
            len(statuses) == MAX_CALLS,
            misconception={"gives_up_early": self.has_retried},
            sentence=f"your function gave up after call {len(statuses)} of {MAX_CALLS} failed with {statuses[-1]}",
            got=f"{outcome}, which escaped from your function" if ending.has_raised else outcome,
            requirement=3,
        )
        self.must(
            ending.has_raised,
            misconception="hides_the_failure",
            sentence=f"all three calls failed, but your function returned {outcome}",
            requirement=4,
        )
        self.must(
            ending.is_last_error,
            misconception="raises_another_error",
            sentence="all three calls failed, but your caller did not get the error of the last call",
            expected=f"the last call's RpcError, with the status {statuses[-1]}",
            got=outcome,
            requirement=4,
        )
        if failures < MAX_CALLS:
            self.run.unknown("a healthy call timed out too; allow each call a full second, and run the check again")

    def facts(self) -> list[str]:
        return [
            f"summary of call {number}, with timeout={timeout_s}: {status}"
            for number, (timeout_s, status) in enumerate(self.calls, 1)
        ]
