"""Report the gRPC calls that unchanged client code makes in this process.

The wiretap cannot do this, because protobuf's encoding has no field names. Messages are therefore observed in the
serializers that a stub passes to its channel. Unlike a client interceptor, this leaves the program with gRPC's own
futures, iterators and exceptions.
"""

from __future__ import annotations

import contextlib
import functools
import threading
from collections.abc import Callable, Iterator
from typing import Any

import grpc
from google.protobuf.message import Message

from labsupport.observe.wiretap import Caption, one_line

Report = Callable[[str, str, Caption, bool], None]


@contextlib.contextmanager
def reporting_calls(report: Report, name_client: Callable[[object], str]) -> Iterator[None]:
    """Report the calls on each channel that `grpc.insecure_channel` creates during the block.

    Afterwards, those channels keep working and report nothing. Secure channels and `grpc.aio` are not observed.

    Args:
        report: Called as `report(who, service, caption, sent)` for each request, response and error status, possibly
            in one of gRPC's threads. `sent` is true for a request.
        name_client: Returns `who` for a new channel, which the program has not yet assigned to a variable.
    """
    reporter = _Reporter(report)
    original = grpc.insecure_channel

    @functools.wraps(original)
    def insecure_channel(*arguments: Any, **options: Any) -> grpc.Channel:
        channel = original(*arguments, **options)
        return _Channel(channel, reporter, name_client) if reporter.is_active else channel

    grpc.insecure_channel = insecure_channel
    try:
        yield
    finally:
        if grpc.insecure_channel is insecure_channel:
            grpc.insecure_channel = original
        reporter.close()


def format_message(message: Any) -> str:
    """Format a message's populated fields on one line."""
    return _format_fields(message) or "an empty message"


def _format_fields(message: Any) -> str:
    if not isinstance(message, Message):
        return repr(message)
    return ", ".join(f"{field.name}={_format_value(value)}" for field, value in message.ListFields())


def _format_value(value: object) -> str:
    return f"{value.DESCRIPTOR.name}({_format_fields(value)})" if isinstance(value, Message) else repr(value)


class _Reporter:
    """The state of one `reporting_calls` block, including the futures and streams whose status is still to come.

    gRPC wakes the program before it runs a call's callbacks. So that a status is neither lost nor shown after a retry,
    it is also looked for when the next call starts and when the block ends.
    """

    def __init__(self, report: Report) -> None:
        self.report = report
        self.is_active = True
        self._pending: dict[Any, _Method] = {}
        self._latest: Any = None
        self._lock = threading.Lock()

    def follow(self, call: Any, method: _Method) -> None:
        """Report the status of a future or a stream when it ends."""
        # gRPC cancels a call when the program drops it. A reference to the call itself would prevent that.
        state = self._latest = call._state
        self._pending[state] = method
        if not call.add_callback(functools.partial(self._report_if_ended, state)):
            self._report_if_ended(state)

    def catch_up(self) -> None:
        self._report_if_ended(self._latest)

    def close(self) -> None:
        for state in self._pending.copy():
            self._report_if_ended(state)
        self.is_active = False

    def _report_if_ended(self, state: Any) -> None:
        with self._lock:
            if state in self._pending and state.details is not None:
                self._pending[state].report_status(state.code, state.details)
                del self._pending[state]


class _Channel(grpc.Channel):
    """A channel whose methods report their messages."""

    def __init__(self, channel: grpc.Channel, reporter: _Reporter, name_client: Callable[[object], str]) -> None:
        self._channel = channel
        self._reporter = reporter
        self._who = name_client(self)

    def _method(
        self,
        kind: str,
        method: str,
        request_serializer: Callable[[Any], bytes] | None = None,
        response_deserializer: Callable[[bytes], Any] | None = None,
        *arguments: Any,
        **options: Any,
    ) -> Callable[..., Any]:
        observed = _Method(self._reporter, self._who, method)
        serialize = functools.partial(observed.serialize, request_serializer)
        deserialize = functools.partial(observed.deserialize, response_deserializer)
        function = getattr(self._channel, kind)(method, serialize, deserialize, *arguments, **options)
        return (_UnaryResponseCallable if kind.endswith("unary") else _StreamResponseCallable)(observed, function)

    unary_unary = functools.partialmethod(_method, "unary_unary")
    unary_stream = functools.partialmethod(_method, "unary_stream")
    stream_unary = functools.partialmethod(_method, "stream_unary")
    stream_stream = functools.partialmethod(_method, "stream_stream")

    def subscribe(self, callback: Callable[..., None], try_to_connect: bool = False) -> None:
        self._channel.subscribe(callback, try_to_connect)

    def unsubscribe(self, callback: Callable[..., None]) -> None:
        self._channel.unsubscribe(callback)

    def close(self) -> None:
        self._channel.close()

    def __enter__(self) -> _Channel:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class _Method:
    """The observer of one method on one channel. `path` has the form "/greeter.Greeter/SayHello"."""

    def __init__(self, reporter: _Reporter, who: str, path: str) -> None:
        self._reporter = reporter
        self._who = who
        service, _, self._name = path.lstrip("/").rpartition("/")
        self._service = service.rpartition(".")[2]

    def serialize(self, serializer: Callable[[Any], bytes] | None, request: Any) -> bytes:
        encoded = serializer(request) if serializer else request
        if self._reporter.is_active:
            self._report(self._name, f"{self._name}({_format_fields(request)})", sent=True)
        return encoded

    def deserialize(self, deserializer: Callable[[bytes], Any] | None, encoded: bytes) -> Any:
        response = deserializer(encoded) if deserializer else encoded
        if self._reporter.is_active:
            label = response.DESCRIPTOR.name if isinstance(response, Message) else "response"
            self._report(label, f"{label}({_format_fields(response)})", sent=False)
        return response

    def report_status(self, code: grpc.StatusCode, details: str) -> None:
        if self._reporter.is_active and code is not grpc.StatusCode.OK:
            self._report(code.name, f"{code.name} ({details})" if details else code.name, sent=False)

    def call(self, function: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        """Call one of gRPC's functions, and report the status if it raises."""
        self._reporter.catch_up()
        try:
            return function(*arguments, **options)
        except grpc.RpcError as error:
            self.report_status(error.code(), error.details())
            raise

    def start(self, function: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        """Call one of gRPC's functions that returns a future or a stream, and report the status when that ends."""
        call = self.call(function, *arguments, **options)
        if self._reporter.is_active:
            self._reporter.follow(call, self)
        return call

    def _report(self, label: str, text: str, *, sent: bool) -> None:
        self._reporter.report(self._who, self._service, Caption(label, one_line(text)), sent)


class _StreamResponseCallable:
    """A stub's method that returns a stream."""

    def __init__(self, method: _Method, function: Any) -> None:
        self._method = method
        self._function = function

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        return self._method.start(self._function, *arguments, **options)


class _UnaryResponseCallable:
    """A stub's method that returns one response."""

    def __init__(self, method: _Method, function: Any) -> None:
        self._method = method
        self._function = function
        self.with_call = functools.partial(method.call, function.with_call)
        self.future = functools.partial(method.start, function.future)

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        return self._method.call(self._function, *arguments, **options)
