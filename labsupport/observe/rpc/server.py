"""Report what this process's gRPC servers receive and send.

A server does not remember its ports, so they are recorded from the moment at which this module is imported.
"""

from __future__ import annotations

import contextlib
import contextvars
import functools
import secrets
import time
import weakref
from collections.abc import Iterator
from typing import Any

from labsupport.observe.rpc.hooks import Function, Hook, hooking, private_module
from labsupport.observe.rpc.observations import CALL_ID_KEY, CallEnd, Observation, Report, service_of

_common = private_module("_common")
_server = private_module("_server")

# In a handler, this holds the `server` and the `service` of its observations.
serving = contextvars.ContextVar("serving", default=(0, ""))
_servers: weakref.WeakValueDictionary[int, Any] = weakref.WeakValueDictionary()  # These are by port.
_calls: weakref.WeakKeyDictionary[Any, CallEnd] = weakref.WeakKeyDictionary()  # These are by gRPC's state of the call.


@contextlib.contextmanager
def reporting_servers(report: Report) -> Iterator[None]:
    """Report the calls that arrive during the block, also at older servers. `report` may be called in any thread."""

    def add_port(original: Function, server: Any, address: bytes) -> int:
        port = original(server, address)
        report(Observation(time.monotonic(), "listen", server=id(server), port=port))
        return port

    wrappers: dict[str, Function] = {
        "_add_insecure_port": add_port,
        "_process_event_and_continue": _process_event,
        "_find_method_handler": functools.partial(_begin, report),
        "_HandlerCallDetails": lambda original, method, metadata: original(method, _without_id(metadata)),
        "_receive_message": _receive_message,
        "_serialize_response": _serialize_response,
        "_status": _status,
        "_abort": _abort,
        "_reject_rpc": _reject,
    }
    hooks: list[Hook] = [(_server, name, wrapper) for name, wrapper in wrappers.items()]
    hooks.append((getattr(_server, "_Context", None), "invocation_metadata", _invocation_metadata))
    with hooking(hooks, report):
        with contextlib.suppress(AttributeError):  # Without the ports, a lost request is only "not seen to arrive".
            for port, server in list(_servers.items()):
                if not server.termination_event.is_set():
                    report(Observation(time.monotonic(), "listen", server=id(server), port=port))
        yield


def _remember_port(original: Function, *arguments: Any, **options: Any) -> int:
    port = original(*arguments, **options)
    with contextlib.suppress(LookupError, TypeError):  # Another version may take other arguments.
        _servers[port] = arguments[0]
    return port


def _process_event(original: Function, server: Any, event: Any) -> bool:
    serving.set((id(server), ""))  # Each server has its own thread for this function.
    return original(server, event)


def _begin(report: Report, original: Function, event: Any, state: Any, method: Any, *arguments: Any) -> Any:
    path = method.name() or _common.decode(event.call_details.method)
    attempt = secrets.token_hex(8)
    call = dict(event.invocation_metadata).get(CALL_ID_KEY, attempt)
    server, _ = serving.get()
    service = service_of(path)
    state.context.run(serving.set, (server, service))
    connection = _common.decode(event.call.peer())
    begin = Observation(time.monotonic(), "begin", call, attempt, path, server, service, connection=connection)
    _calls[state] = CallEnd(report, begin)
    return original(event, state, method, *arguments)


def _without_id(metadata: Any) -> tuple:
    return tuple(item for item in metadata if item[0] != CALL_ID_KEY)


def _invocation_metadata(original: Function, context: Any) -> tuple:
    return _without_id(original(context))


def _receive_message(original: Function, state: Any, call: Any, deserializer: Function | None) -> Any:
    def deserialize(encoded: bytes) -> Any:
        request = deserializer(encoded) if deserializer else encoded
        if end := _calls.get(state):
            end.note_request(request)
        return request

    return original(state, call, deserialize)


def _serialize_response(original: Function, event: Any, state: Any, response: Any, serializer: Any) -> bytes | None:
    encoded = original(event, state, response, serializer)
    if encoded is not None and (end := _sender(state)):
        end.note_response(response)
    return encoded


def _status(original: Function, event: Any, state: Any, response: bytes | None) -> None:
    _note_status(state, _server._completion_code(state), state.details)
    original(event, state, response)


def _abort(original: Function, state: Any, call: Any, code: int, details: bytes) -> None:
    _note_status(state, _server._abortion_code(state, code), details if state.details is None else state.details)
    original(state, call, code, details)


def _reject(original: Function, event: Any, state: Any, code: int, details: bytes) -> None:
    _note_status(state, code, details)
    original(event, state, code, details)


def _note_status(state: Any, code: int, details: bytes | None) -> None:
    if end := _sender(state):
        end.note_status(_common.CYGRPC_STATUS_CODE_TO_STATUS_CODE[code].name, _common.decode(details))
        _calls.pop(state, None)


def _sender(state: Any) -> CallEnd | None:
    """Return the observer of a call that is about to send. If gRPC will send nothing, report that instead."""
    if state.client is _server._CANCELLED and (end := _calls.pop(state, None)):
        end.note("unsent")
    return _calls.get(state)


if hasattr(_server, "_add_insecure_port"):
    _server._add_insecure_port = functools.partial(_remember_port, _server._add_insecure_port)
