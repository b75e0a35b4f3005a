"""Check task T.2 against a real gRPC server whose first calls fail.

The verdict follows from the outcome that each call really had, so a call that a busy machine delays is only one more
failure to retry.
"""

from __future__ import annotations

import importlib
import itertools
import threading
from concurrent import futures
from typing import Any

import grpc

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.lessons.tour.checks import CUSTOMERS
from labsupport.lessons.tour.stubs import generated

MAX_CALLS = 3
MAX_TIMEOUT_S = 1.0
RAISED = "grpc.RpcError"


class CallLog(grpc.UnaryUnaryClientInterceptor):
    """Records the timeout and the status of each call on a channel."""

    def __init__(self) -> None:
        self.calls: list[tuple[float | None, str]] = []

    def intercept_unary_unary(self, continuation: Any, details: Any, request: Any) -> Any:
        outcome = continuation(details, request)
        self.calls.append((details.timeout, outcome.code().name))
        return outcome


def call(given: Any, tell: Any, customer: str, failures: int, is_silent: bool) -> tuple[str, list[Any]]:
    """Return the outcome of `greet`, and its calls."""
    messages = importlib.import_module("hello_pb2")
    services = importlib.import_module("hello_pb2_grpc")
    received = itertools.count(1)
    is_over = threading.Event()

    def say_hello(request: Any, context: grpc.ServicerContext) -> Any:
        if next(received) <= failures:
            if is_silent:
                is_over.wait(2 * MAX_TIMEOUT_S)
            context.abort(grpc.StatusCode.UNAVAILABLE, "the server is restarting")
        return messages.HelloResponse(message="Hello, " + request.name)

    greeter = services.GreeterServicer()
    greeter.SayHello = say_hello
    server = grpc.server(futures.ThreadPoolExecutor())
    services.add_GreeterServicer_to_server(greeter, server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    log = CallLog()
    try:
        with grpc.insecure_channel(f"127.0.0.1:{port}", options=[("grpc.enable_http_proxy", 0)]) as channel:
            stub = services.GreeterStub(grpc.intercept_channel(channel, log))
            result = given.greet(stub, messages.HelloRequest(name=customer))
        return "the whole HelloResponse" if isinstance(result, messages.HelloResponse) else repr(result), log.calls
    except grpc.RpcError as error:
        if log.calls and log.calls[-1][1] == "INTERNAL":
            raise TypeError("SayHello needs a HelloRequest, such as your function's `request`") from error
        return RAISED, log.calls
    finally:
        is_over.set()
        server.stop(grace=None).wait()


class Retrying(Stage):
    """The test cases of task T.2."""

    passed = "your client got its greeting despite two lost replies, and gave up when it had to"

    @situation("the first call succeeds", requirement=1)
    def success(self) -> None:
        self.require_retries(failures=0)

    @situation("two calls get no reply", requirement=1)
    def lost_replies(self) -> None:
        self.require_retries(failures=MAX_CALLS - 1, is_silent=True)

    @situation("three calls fail", requirement=4)
    def outage(self) -> None:
        self.require_retries(failures=MAX_CALLS)

    def require_retries(self, failures: int, is_silent: bool = False) -> None:
        customer = self.run.random.choice(CUSTOMERS)
        outcome, self.calls = self.launch(
            "client", call, path=generated("hello.proto"), customer=customer, failures=failures, is_silent=is_silent
        ).result()
        self.must(self.calls, misconception="", sentence="your function did not call SayHello", requirement=1)
        for timeout_s, _ in self.calls:
            self.must(
                timeout_s is not None and timeout_s <= MAX_TIMEOUT_S,
                misconception={"no_deadline": timeout_s is None},
                sentence=f"your call could wait {'forever' if timeout_s is None else f'for {timeout_s:g} s'}",
                requirement=2,
            )
        statuses = [status for _, status in self.calls]
        self.must(
            "OK" not in statuses[:-1],
            misconception="",
            sentence="your function called again although it already had the greeting",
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
                sentence="your function did not return the text of the greeting",
                expected=greeting,
                got=outcome,
                requirement=1,
            )
            return
        self.must(
            len(statuses) == MAX_CALLS,
            misconception="",
            sentence=f"your function gave up after call {len(statuses)} of {MAX_CALLS}",
            requirement=3,
        )
        self.must(
            outcome == RAISED,
            misconception="hides_the_failure",
            sentence=f"all three calls failed, but your function returned {outcome}",
            requirement=4,
        )
        if failures < MAX_CALLS:
            self.run.unknown("a healthy call timed out too; allow each call a full second, and run the check again")

    def facts(self) -> list[str]:
        return [
            f"call {number}, with timeout={timeout_s}: {status}"
            for number, (timeout_s, status) in enumerate(self.calls, 1)
        ]
