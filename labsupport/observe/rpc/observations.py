"""Define what one end of a gRPC call reports, and format protobuf messages for it."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any, Literal, NamedTuple

from google.protobuf.message import Message

from labsupport.node.text import cut

CALL_ID_KEY = "labsupport-call"
MAX_TEXT_LENGTH = 160
# "unsent" means that a handler has produced its result after the call had ended, or that a client could not start it.
# "aio" and "unsupported" stand for unobserved traffic: that of `grpc.aio`, or of a grpcio whose internals differ.
Step = Literal["listen", "begin", "request", "response", "status", "unsent", "aio", "unsupported"]
ALWAYS = 0.0  # This is the time of an observation that holds for the whole life of its process.


class Observation(NamedTuple):
    """One step that a client or a server has taken.

    Attributes:
        at: The time on the monotonic clock.
        call: The ID of the call, which is the same at both ends.
        attempt: At a server, the ID of one arrival of the call. At a client, this is "".
        text: The method's path for "begin", and otherwise the message or the status.
        server: The server that took the step, or whose handler made the call. It is 0 if there is none.
        service: The service whose handler took the step or made the call.
        port: The local port on which the server listens, or that the client calls. It is 0 if there is none.
        connection: At a server, the client's address.
        is_connected: At a client, whether the channel had a connection.
        is_streamed: At a client, whether the method returns a stream.
    """

    at: float
    step: Step
    call: str = ""
    attempt: str = ""
    text: str = ""
    server: int = 0
    service: str = ""
    port: int = 0
    connection: str = ""
    is_connected: bool = False
    is_streamed: bool = False


Report = Callable[[Observation], object]


class CallEnd:
    """Reports the steps of one call at one of its ends, starting with `begin`."""

    def __init__(self, report: Report, begin: Observation) -> None:
        self._report = report
        self._begin = begin
        report(begin)

    def note(self, step: Step, text: str = "", is_connected: bool = False) -> None:
        text = cut(text, MAX_TEXT_LENGTH)
        self._report(self._begin._replace(at=time.monotonic(), step=step, text=text, is_connected=is_connected))

    def note_request(self, request: Any) -> None:
        self.note("request", f"{method_of(self._begin.text)}({_format_fields(request)})")

    def note_response(self, response: Any) -> None:
        name = response.DESCRIPTOR.name if isinstance(response, Message) else "response"
        self.note("response", f"{name}({_format_fields(response)})")

    def note_status(self, code: str, details: str | None, is_connected: bool = False) -> None:
        self.note("status", f"{code} ({details})" if details and code != "OK" else code, is_connected)


def method_of(path: str) -> str:
    """Return "SayHello" for "/greeter.Greeter/SayHello"."""
    return path.rpartition("/")[2]


def service_of(path: str) -> str:
    """Return "Greeter" for "/greeter.Greeter/SayHello"."""
    return path.lstrip("/").rpartition("/")[0].rpartition(".")[2] or "server"


def format_message(message: Any) -> str:
    """Format a message's populated fields on one line."""
    return _format_fields(message) or "an empty message"


def _format_fields(message: Any) -> str:
    if not isinstance(message, Message):
        return repr(message)
    return ", ".join(f"{field.name}={_format_value(value)}" for field, value in message.ListFields())


def _format_value(value: object) -> str:
    return f"{value.DESCRIPTOR.name}({_format_fields(value)})" if isinstance(value, Message) else repr(value)
