"""Provide the gRPC client and servers that this lesson's checks use. The client can run several calls concurrently.

For example, this case requires a response while the request stream is still open:

    class MyCheck(GrpcStage):
        service = "Greeter"

        @situation("a request stream that stays open")
        def open_request_stream(self):
            chat = self.start_call("Chat")
            chat.send(idl().HelloRequest(name="Ada"))
            self.until(lambda: chat.replies, "a response from Chat")
"""

from __future__ import annotations

import contextlib
import functools
import logging
import math
import queue
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent import futures
from typing import Any, TypeAlias

import grpc
from google.protobuf.message import Message

from labsupport.checks.rpc import RpcStage, describe_value, one_line, report
from labsupport.checks.run import Named
from labsupport.lessons.l02_grpc.idl import Method, handler_of, idl, methods_of
from labsupport.observe.child.peer import Peer
from labsupport.observe.rpc.observations import format_message
from labsupport.observe.wiretap import WireEvent

CALL_NUMBER_KEY = "check-call"  # The metadata key that identifies each of the check's calls to the learner's process.
TIMEOUT_KEY = "check-limit"  # The metadata key for the start time and timeout of a call made by the learner's code.
PAUSE_KEY = "check-pause"  # The metadata key for the time between such a call and the end of its thread's last one.
NO_DEADLINE_S = 1e6  # gRPC reports a remaining time of many years for a call without a deadline.
MIN_TIMEOUT_S = 1.0  # Shorter timeouts are raised to this value, so that the call reliably reaches the server.
STOP_TIMEOUT_S = 10.0

# With SO_REUSEPORT, two servers could silently share one port and each receive some of the calls.
SERVER_OPTIONS = (("grpc.so_reuseport", 0),)

Fault: TypeAlias = "grpc.StatusCode | float"  # A fault is an error status, or a delay in seconds.


class Call:
    """A unary or streaming call made by the check's client.

    Attributes:
        replies: The responses received so far.
        status: The status code, or None while the call is in progress.
        details: The description that came with the status code.
        server_notified: Whether the server has been notified that the call is over.
        handler_finished: Whether the server's method has finished.
        started_at: When the server's method started, on the machine's monotonic clock, or 0 before that.
        deadline: The call's deadline on the same clock.
        aborts: The codes that the server's method has passed to ``context.abort``.
        ending: The event that shows how the call ended: its first abort, or else its status.
        wrong_type: A description of the server's result, if its type was wrong.
    """

    def __init__(self, method: Method, record: Callable[..., WireEvent], **options: Any) -> None:
        self.method = method
        self.name = method.name
        self._record = record
        self.replies: list[Any] = []
        self.status: grpc.StatusCode | None = None
        self.details = ""
        self.server_notified = False
        self.handler_finished = False
        self.started_at = 0.0
        self.deadline = math.inf
        self.aborts: list[str] = []
        self.ending: WireEvent | None = None
        self.wrong_type = ""
        self._requests: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self._options = options
        self._rpc: Any = None

    def send(self, *requests: Any) -> None:
        """Send requests, and start the call if it has not started yet."""
        for request in requests:
            self._record(self.name, f"{self.name}({format_message(request)}){self._settings()}", sent=False)
            self._requests.put(request)
        if not self._rpc:
            if not requests:
                self._record(self.name, f"starts a call to {self.name}{self._settings()}", sent=False)
            self._start(iter(self._requests.get, None) if self.method.streams_requests else self._requests.get())

    def close_requests(self) -> None:
        """Close the request stream."""
        self._requests.put(None)

    def cancel(self) -> None:
        self._record("cancel", f"cancels its call to {self.name}", sent=False)
        self._rpc.cancel()

    def _settings(self) -> str:
        """Describe the call's timeout and metadata, which accompany its first request."""
        if self._rpc:
            return ""
        timeout_s = self._options["timeout"]
        metadata = [f" {key}={value!r}" for key, value in self._options["metadata"] if key != CALL_NUMBER_KEY]
        return "".join([f" timeout={timeout_s:g} s" if timeout_s else "", *metadata])

    def _start(self, argument: Any) -> None:
        begin = self.method.call if self.method.streams_responses else self.method.call.future
        self._rpc = begin(argument, **self._options)
        threading.Thread(target=self._receive, name=self.name, daemon=True).start()

    def _receive(self) -> None:
        with contextlib.suppress(grpc.RpcError, grpc.FutureCancelledError):
            for reply in self._rpc if self.method.streams_responses else [self._rpc.result()]:
                self.replies.append(reply)
                self._record("response", f"{self.name} response: {format_message(reply)}", sent=True)
        self.details = self._rpc.details() or ""
        status = self._rpc.code()
        text = f"{self.name} ends with {status.name} {self.details and f'({self.details})'}"
        if not self._rpc.cancelled():  # The client has then chosen the status, and the server has sent none.
            shown_status = self._record(status.name, text, sent=True)
            self.ending = self.ending or shown_status
        self.status = status  # This is set last because other threads use it to detect the end of the call.

    def __str__(self) -> str:
        replies = ", ".join(map(format_message, self.replies))
        status = self.status.name if self.status else "still in progress"
        details = f" ({one_line(self.details)})" if self.details else ""
        return f"{replies}, then {status}" if replies else f"{status}{details}"


class GrpcStage(RpcStage):
    """The base class for checks in which the check's gRPC client calls the learner's server.

    Attributes:
        service: The name of the service in greeter.proto that the learner's process serves.
    """

    service = ""

    def serve(self, driver: Callable[..., Any], **args: Any) -> None:
        """Start the learner's server, and connect to it."""
        self.calls: list[Call] = []
        self.start(driver, path=[idl().directory], **args)
        port = self.worker.expect("ready", what=f"your code to serve {self.service}")["port"]
        self.has_connected()
        self.channel = self._open.enter_context(channel_to(port))
        self.methods = methods_of(self.service, self.channel)

    def start_call(self, method: str, *requests: Any, metadata: Any = (), timeout_s: float | None = None) -> Call:
        """Start a call and send these requests, leaving a request stream open."""
        number = CALL_NUMBER_KEY, str(len(self.calls))
        # The number tells concurrent calls apart.
        record = functools.partial(self._record_call, len(self.calls) + 1)
        call = Call(self.methods[method], record, metadata=(*metadata, number), timeout=timeout_s)
        self.calls.append(call)
        call.send(*requests)
        return call

    def call(self, method: str, *requests: Any, **options: Any) -> Call:
        """Make a call, and wait for its end."""
        return self.finish(self.start_call(method, *requests, **options))

    def finish(self, call: Call, misconception: str = "", sentence: str = "") -> Call:
        """Close the request stream and wait for the call to end. If it hangs, reject the answer with `sentence`."""
        call.close_requests()
        sentence = sentence or f"the call to {call.name} never finished"
        self.must(
            self.happens(lambda: call.status),
            misconception=misconception,
            sentence=sentence,
            expected="a response or an error status",
            got="nothing",
            at=self.worker,
        )
        return call

    def must(self, holds: object, misconception: Named, sentence: str, *more: Any, **details: Any) -> None:
        """Fail as `Stage.must` does. If the failure concerns a call whose result had the wrong type, say so."""
        for call in self.calls:
            if call.wrong_type and call.ending and (details.get("at") is call.ending or details.get("got") is call):
                sentence = f"{sentence}: {call.wrong_type}"
        super().must(holds, misconception, sentence, *more, **details)

    def cancel_call(self, call: Call) -> None:
        """Cancel a call and wait until the server has been notified."""
        call.cancel()
        self.until(lambda: call.server_notified, what=f"the server to be notified that {call.name} was canceled")

    def wait_for_handler(self, call: Call) -> None:
        """Wait until the server's method has ended."""
        self.until(lambda: call.handler_finished, what=f"{call.name} to finish on the server")

    def _record_call(self, number: int, label: str, text: str, *, sent: bool) -> WireEvent:
        return self.exchanges("client", label, f"call {number}: {text}", sent=sent)

    def signals(self) -> dict[str, Callable[..., Any]]:
        """Return the functions through which `ReportingInterceptor` reports the progress of each call."""
        return super().signals() | {
            "entered": self._on_entered,
            "aborts": self._on_abort,
            "wrong_type": self._on_wrong_type,
            "gone": self._on_server_notified,
            "left": self._on_handler_finished,
        }

    def _on_entered(self, number: int, now: float, remaining_s: float) -> None:
        call = self.calls[number]
        call.deadline = now + remaining_s
        call.started_at = now

    def _on_server_notified(self, number: int) -> None:
        self.calls[number].server_notified = True

    def _on_handler_finished(self, number: int) -> None:
        self.calls[number].handler_finished = True

    def _on_wrong_type(self, number: int, description: str) -> None:
        self.calls[number].wrong_type = self.calls[number].wrong_type or description

    def _on_abort(self, number: int, code: str, details: str) -> None:
        call = self.calls[number]
        call.aborts.append(code)
        abort = self.passes(f"context.abort({code}, {details!r})", peer="client")
        call.ending = call.ending or abort


def channel_to(port: int) -> grpc.Channel:
    """Return a channel to a local server that shares no connections with other channels."""
    options = (("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0))
    return grpc.insecure_channel(f"127.0.0.1:{port}", options=options)


@contextlib.contextmanager
def serving(service: str, **methods: Callable[[Any, Any], Any]) -> Iterator[int]:
    """Run one of the check's servers and yield its port. The learner's code calls it through `stub_of`."""
    server = grpc.server(
        futures.ThreadPoolExecutor(16), handlers=[handler_of(service, methods)], options=SERVER_OPTIONS
    )
    try:
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        yield port
    finally:
        server.stop(None).wait(STOP_TIMEOUT_S)


def start_and_timeout(context: grpc.ServicerContext) -> tuple[float, float]:
    """Return the start time (on the machine's monotonic clock) and timeout of a call made by the learner's code."""
    started_at, call_timeout_s = dict(context.invocation_metadata())[TIMEOUT_KEY].split()
    return float(started_at), float(call_timeout_s)


def respond(stage: RpcStage, server: str, response: Any, fault: Fault, context: Any, remark: str = "") -> Any:
    """End a call to the check's `server` with `fault` or else with `response`, and show the outcome with `remark`."""
    remark = remark and f"({remark})"
    if isinstance(fault, grpc.StatusCode):
        stage.responds(server, fault.name, f"{fault.name} {remark}")
    elif fault:
        stage.wire.show(f"check: {server} delays its response by {fault:g} s, or until the call has ended")
    inject_fault(fault, context)
    if context.is_active():
        stage.responds(server, "OK", f"OK ({format_message(response)}) {remark}")
    return response


def inject_fault(fault: Fault, context: grpc.ServicerContext) -> None:
    """Abort the call if `fault` is a status code, or else delay the response by `fault` seconds."""
    if isinstance(fault, grpc.StatusCode):
        context.abort(fault, "error injected by the check")
    deadline = time.monotonic() + fault
    while time.monotonic() < deadline and context.is_active():
        time.sleep(0.01)


# ---------------------------------------------------------------- code that runs in the learner's process


def run_server(
    tell: Any,
    check: Peer,
    service: str,
    servicer: Any,
    *interceptors: grpc.ServerInterceptor,
    others: Sequence[grpc.GenericRpcHandler] = (),
) -> None:
    """Serve `servicer` and `others` behind `interceptors`, report the port, and run until the process is killed."""
    import greeter_pb2
    import greeter_pb2_grpc

    # `ReportingInterceptor` already reports each exception, so gRPC's own log would only repeat it.
    logging.getLogger("grpc").setLevel(logging.CRITICAL + 1)
    response_type = greeter_pb2.DESCRIPTOR.services_by_name[service].methods[0].output_type
    watch = ReportingInterceptor(tell, check, response_type)
    server = grpc.server(futures.ThreadPoolExecutor(16), interceptors=[watch, *interceptors], options=SERVER_OPTIONS)
    getattr(greeter_pb2_grpc, f"add_{service}Servicer_to_server")(servicer, server)
    server.add_generic_rpc_handlers(others)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    tell("ready", port=port)
    server.wait_for_termination()


def stub_of(service: str, port: int) -> Any:
    """Return the stub through which the learner's code calls one of the check's servers."""
    import greeter_pb2_grpc

    return getattr(greeter_pb2_grpc, f"{service}Stub")(grpc.intercept_channel(channel_to(port), TimeoutInterceptor()))


class TimeoutInterceptor(grpc.UnaryUnaryClientInterceptor):
    """An interceptor that sends each call's exact timeout as metadata, because gRPC transmits only a rounded value."""

    def __init__(self) -> None:
        self._thread = threading.local()

    def intercept_unary_unary(self, continuation: Callable[..., Any], call: Any, request: Any) -> Any:
        pause_metadata = PAUSE_KEY, str(time.monotonic() - getattr(self._thread, "ended_at", -math.inf))
        call_timeout_s = NO_DEADLINE_S if call.timeout is None else call.timeout
        timeout_metadata = TIMEOUT_KEY, f"{time.monotonic()} {call_timeout_s}"
        if 0 <= call_timeout_s < MIN_TIMEOUT_S:
            call = call._replace(timeout=MIN_TIMEOUT_S)
        metadata = [*(call.metadata or ()), timeout_metadata, pause_metadata]
        outcome = continuation(call._replace(metadata=metadata), request)
        self._thread.ended_at = time.monotonic()
        return outcome


class ScriptedError(Exception):
    """An exception that the check raises on purpose. It is not reported as the learner's error."""


class ReportingInterceptor(grpc.ServerInterceptor):
    """The outermost interceptor of a learner's server. It reports each call's progress and any exception.

    The start of a method and each abort are reported synchronously, so the check learns of them before their effects.
    `response_type` is the descriptor of the message with which all of the service's methods respond.
    """

    def __init__(self, tell: Any, check: Peer, response_type: Any) -> None:
        self.tell = tell
        self.check = check
        self.response_type = response_type

    def intercept_service(self, continuation: Callable[..., Any], handler_call_details: Any) -> Any:
        number = int(dict(handler_call_details.invocation_metadata).get(CALL_NUMBER_KEY, -1))
        with self.report_errors():
            handler = continuation(handler_call_details)
        if handler and not hasattr(handler, "request_streaming"):
            self.report_type(number, f"returned {describe_value(handler)}, but gRPC needs a method handler")
        return handler and self.wrap_handler(handler, number)

    def wrap_handler(self, handler: grpc.RpcMethodHandler, number: int) -> grpc.RpcMethodHandler:
        """Return a handler of the same kind that tracks the whole call and examines its responses."""
        requests = "stream" if handler.request_streaming else "unary"
        kind = f"{requests}_{'stream' if handler.response_streaming else 'unary'}"
        method = getattr(handler, kind)
        needed = f"{self.response_type.name} message"

        def examined(response: Any, verb: str, context: Any) -> Any:
            # The response is irrelevant once the call has been canceled or has an error code.
            is_awaited = context.is_active() and context.code() in (None, grpc.StatusCode.OK)
            if is_awaited and not self.is_response(response):
                self.report_type(number, f"{verb} {describe_value(response)}, but gRPC needs a {needed}")
            return response

        def unary_response(argument: Any, context: grpc.ServicerContext) -> Any:
            with self.track_call(number, context):
                return examined(method(argument, context), "returned", context)

        def streaming_response(argument: Any, context: grpc.ServicerContext) -> Iterator[Any]:
            with self.track_call(number, context):
                replies = method(argument, context)
                if not hasattr(replies, "__next__"):
                    self.report_type(number, f"returned {describe_value(replies)}, but it must yield each {needed}")
                    raise ScriptedError("the result is not an iterator")  # gRPC would fail on a list too.
                try:
                    while True:
                        yield examined(next(replies), "yielded", context)
                except StopIteration:
                    return
                finally:
                    del replies  # This closes a canceled method's generator now instead of at garbage collection.

        wrap = getattr(grpc, f"{kind}_rpc_method_handler")
        return wrap(
            streaming_response if handler.response_streaming else unary_response,
            handler.request_deserializer,
            handler.response_serializer,
        )

    def is_response(self, value: object) -> bool:
        """Return whether a value is a message with the response's fields. The name of its type is never sent."""
        return isinstance(value, Message) and {*value.DESCRIPTOR.fields_by_name} == {*self.response_type.fields_by_name}

    def report_type(self, number: int, mistake: str) -> None:
        self.check.function("wrong_type")(number, f"your code {mistake}")

    @contextlib.contextmanager
    def track_call(self, number: int, context: grpc.ServicerContext) -> Iterator[None]:
        """Report the start, the aborts and the end of one call to the check."""
        abort = context.abort

        def report_and_abort(code: Any, details: Any) -> None:
            self.check.function("aborts")(number, getattr(code, "name", str(code)), str(details))
            abort(code, details)

        context.abort = report_and_abort  # type: ignore[method-assign,assignment]
        callbacks: list[Callable[[], None]] = []  # The method's own callbacks run before the check is notified.

        def on_call_end() -> None:
            for callback in callbacks:
                with contextlib.suppress(Exception):  # gRPC would also log the error and continue.
                    callback()
            self.check.tell("gone", number)

        def add_callback(callback: Callable[[], None]) -> bool:
            if not context.is_active():
                return False
            callbacks.append(callback)
            return True

        context.add_callback(on_call_end)
        context.add_callback = add_callback  # type: ignore[method-assign]
        self.check.function("entered")(number, time.monotonic(), context.time_remaining())
        try:
            with self.report_errors():
                yield
        finally:
            self.check.tell("left", number)

    @contextlib.contextmanager
    def report_errors(self) -> Iterator[None]:
        """Report an exception of the learner's code to the check, and raise it again."""
        try:
            yield
        except Exception as error:
            # Two exceptions come from gRPC and not from the learner: abort() raises a bare Exception(), and the
            # request iterator of a canceled call raises a bare RpcError().
            if not isinstance(error, ScriptedError) and (type(error) not in (Exception, grpc.RpcError) or error.args):
                report(self.tell, error)
            raise
