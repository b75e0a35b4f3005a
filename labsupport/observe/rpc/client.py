"""Report what this process's gRPC clients send and receive. They keep gRPC's own futures, iterators and exceptions."""

from __future__ import annotations

import contextlib
import copy
import itertools
import re
import secrets
import time
from collections.abc import Callable, Iterator
from typing import Any

import grpc

from labsupport.observe.rpc.hooks import Hook, hooking, private_module
from labsupport.observe.rpc.observations import CALL_ID_KEY, CallEnd, Observation, Report
from labsupport.observe.rpc.server import serving

LOCAL_TARGET = re.compile(r"(?:dns:/*|ipv[46]:)?(?:127\.0\.0\.1|localhost|0\.0\.0\.0|\[::1?\]):(\d+)")
STREAM_METHODS = (grpc.UnaryStreamMultiCallable, grpc.StreamStreamMultiCallable)
METHODS = (grpc.UnaryUnaryMultiCallable, grpc.StreamUnaryMultiCallable, *STREAM_METHODS)
METADATA_POSITION = 2  # The request and the timeout come first.

# Overlapping blocks share one set of hooks, because a call can carry only one ID.
_reports: list[Report] = []
_hooks = contextlib.ExitStack()


@contextlib.contextmanager
def reporting_clients(report: Report) -> Iterator[None]:
    """Report the calls that begin during the block, also on older channels. `report` may be called in any thread."""
    _reports.append(report)
    try:
        if len(_reports) == 1:
            _hooks.enter_context(hooking(_client_hooks(), _report_to_all))
        yield
    finally:
        _reports.remove(report)
        if not _reports:
            _hooks.close()


def _client_hooks() -> list[Hook]:
    module = private_module("_channel")
    classes = [each for each in getattr(module, "__dict__", {}).values() if isinstance(each, type)]
    hooks: list[Hook] = [(module, "_handle_event", _handle_event)]
    for kind in METHODS:
        found: list[Hook] = [
            (each, name, _invoke)
            for each in classes
            if issubclass(each, kind)
            for name in vars(each).keys() & {"__call__", "with_call", "future"}
        ]
        hooks += found or [(None, "__call__", _invoke)]  # A kind of method without a class is a missing hook.
    return hooks


def _report_to_all(step: Observation) -> None:
    for report in _reports.copy():
        report(step)


class _Call(CallEnd):
    """The client's end of one call of a stub's method."""

    def __init__(self, report: Report, method: Any) -> None:
        self.id = secrets.token_hex(8)
        self._method = method
        self._serializer = method._request_serializer
        self._deserializer = method._response_deserializer
        self._has_ended = False
        target = LOCAL_TARGET.fullmatch(method._target.decode())
        server, service = serving.get()
        begin = Observation(
            time.monotonic(),
            "begin",
            self.id,
            text=method._method.decode(),
            server=server,
            service=service,
            port=int(target[1]) if target else 0,
            is_connected=self._is_connected(),
            is_streamed=isinstance(method, STREAM_METHODS),
        )
        super().__init__(report, begin)

    def serialize(self, request: Any) -> bytes:
        encoded = self._serializer(request) if self._serializer else request
        self.note_request(request)
        return encoded

    def deserialize(self, encoded: bytes) -> Any:
        response = self._deserializer(encoded) if self._deserializer else encoded
        self.note_response(response)
        return response

    def end(self, code: grpc.StatusCode, details: str) -> None:
        if not self._has_ended:
            self._has_ended = True
            self.note_status(code.name, details, self._is_connected())

    def _is_connected(self) -> bool:
        try:
            return self._method._channel.check_connectivity_state(False) == grpc.ChannelConnectivity.READY.value[0]
        except ValueError:  # The channel is closed.
            return False


def _invoke(original: Callable[..., Any], method: Any, *arguments: Any, **options: Any) -> Any:
    metadata = (arguments[METADATA_POSITION] if len(arguments) > METADATA_POSITION else options.get("metadata")) or ()
    reports = _reports.copy()
    call = _Call(lambda step: [report(step) for report in reports], method)
    observed = copy.copy(method)  # Concurrent calls share the method, and each needs its own serializers.
    observed._request_serializer = call.serialize
    observed._response_deserializer = call.deserialize
    tag = (CALL_ID_KEY, call.id)
    # Reading any other metadata may raise an error of the program's own, so that is left to gRPC.
    tagged = (*metadata, tag) if isinstance(metadata, tuple | list) else itertools.chain(metadata, [tag])
    positional = list(arguments)
    if len(positional) > METADATA_POSITION:
        positional[METADATA_POSITION] = tagged
    else:
        options["metadata"] = tagged
    timeout_s = positional[1] if len(positional) > 1 else options.get("timeout")
    if isinstance(timeout_s, int | float) and timeout_s <= 0:
        call.note("unsent", grpc.StatusCode.DEADLINE_EXCEEDED.name)
    try:
        return original(observed, *positional, **options)
    except (TypeError, ValueError) as error:  # The channel is closed, or an argument is invalid.
        call.note("unsent", type(error).__name__)
        raise


def _handle_event(original: Callable[..., Any], event: Any, state: Any, deserializer: Any) -> Any:
    """Report a status before gRPC wakes the program, so that it precedes the program's retry."""
    callbacks = original(event, state, deserializer)
    if state.code is not None and isinstance(call := getattr(deserializer, "__self__", None), _Call):
        call.end(state.code, state.details)
    return callbacks
