"""Let a check and its child process call each other's functions over a socket.

Objects that an exercise gives to the learner's code, such as a ledger, live in the check, and the code reaches them
through remote calls. The check therefore does not depend on what the child reports about itself, and it can delay a
call for as long as it needs. In the other direction, the check can call the learner's functions.

Each line on the socket is a JSON list with the fields of a `Request`, a `Response` or an `ErrorResponse`.
"""

from __future__ import annotations

import builtins
import contextlib
import importlib
import itertools
import json
import select
import socket
import threading
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from typing import Any, NamedTuple

from labsupport.observe.child.inflow import Inflow
from labsupport.observe.child.returned import from_json, to_json

MAX_LINE_LENGTH = 1_000_000  # A longer line closes the connection. Normal calls carry only names and numbers.
# The connection closes after this many characters in total, so that a flood cannot exhaust the check's memory.
MAX_RECEIVED_LENGTH = 20_000_000
MAX_CONCURRENT_CALLS = 64  # A peer serves at most this many incoming calls at once. Further calls wait.


class Request(NamedTuple):
    """A remote call. If `id` is None, the caller expects no response."""

    id: int | None
    function: str
    arguments: Any


class Response(NamedTuple):
    """A message that carries the return value of a remote call. `id` is the ID of the `Request`."""

    id: int
    value: Any


class ErrorResponse(NamedTuple):
    """A message that describes the exception that a remote call raised. `id` is the ID of the `Request`."""

    id: int
    kind: str
    text: str
    # This unused field makes the message longer than a `Request`. The receiver identifies the type by the field count.
    padding: None = None


class RaisedThere(Exception):
    """The remote function raised an exception. `kind` is the name of its class."""

    def __init__(self, kind: str, text: str) -> None:
        super().__init__(f"{kind}: {text}" if text else kind)
        self.kind = kind
        self.text = text


class Peer:
    """One end of an RPC connection between a check and its child process. Each incoming call gets its own thread.

    Args:
        line: A connected socket. The peer takes ownership of it.

    Attributes:
        over: An event that is set when the connection has closed.
    """

    def __init__(self, line: socket.socket) -> None:
        self.over = threading.Event()
        self._inflow = Inflow(line.fileno(), MAX_LINE_LENGTH)
        self._is_saturated = False
        self._socket = line
        self._functions: dict[str, Callable[..., Any]] = {}
        self._offered = threading.Event()
        self._ids = itertools.count(1)
        self._call_slots = threading.BoundedSemaphore(MAX_CONCURRENT_CALLS)
        self._pending: dict[int, Future] = {}
        self._send_lock = threading.Lock()
        threading.Thread(target=self._listen, name="peer", daemon=True).start()

    def offer(self, functions: Mapping[str, Callable[..., Any]]) -> None:
        """Register functions that the other side may call by name. Calls made with `ask` wait for this."""
        self._functions.update(functions)
        self._offered.set()

    def ask(self, function: str, *arguments: Any) -> Future:
        """Call a remote function, and return a future that gets its result or a `RaisedThere` exception."""
        request_id = next(self._ids)
        future = Future[Any]()
        self._pending[request_id] = future
        self._send(Request(request_id, function, arguments))
        return future

    def tell(self, function: str, *arguments: Any) -> None:
        """Call a remote function without waiting for a result. Such calls run in the order in which they were sent."""
        self._send(Request(None, function, arguments))

    def function(self, name: str) -> Callable[..., Any]:
        """Return a function that calls the remote function `name` and waits for its result.

        If the remote function raises a built-in exception, the returned function raises one of the same type.
        """

        def call(*arguments: Any, **named: Any) -> Any:
            try:
                return self.ask(name, *arguments, *named.values()).result()
            except RaisedThere as raised:
                kind = getattr(builtins, raised.kind, None)
                if isinstance(kind, type) and issubclass(kind, Exception):
                    raise kind(raised.text) from None
                raise

        return call

    def mark(self) -> Callable[[], bool]:
        """Return a condition that holds once the results sent so far have arrived, and the calls have their threads."""
        has_caught_up = self._inflow.mark()
        return lambda: has_caught_up() or self._is_saturated

    def close(self) -> None:
        """Close the connection. Calls that are still pending fail with EOFError."""
        with contextlib.suppress(OSError):  # The other side may have closed it already.
            self._socket.shutdown(socket.SHUT_RDWR)

    def _send(self, message: Request | Response | ErrorResponse) -> None:
        line = json.dumps(message, default=to_json).encode() + b"\n"
        try:
            with self._send_lock:
                self._socket.sendall(line)
        except OSError:
            self._fail_pending_calls()

    def _listen(self) -> None:
        with self._socket:
            # These errors mean that the other side has broken the protocol, so the connection is closed.
            with contextlib.suppress(ValueError, TypeError, LookupError, RecursionError, OSError):
                self._dispatch_until_closed()
            self._inflow.end()
        self._fail_pending_calls()
        self.over.set()

    def _dispatch_until_closed(self) -> None:
        received = 0
        readable = select.poll()
        readable.register(self._socket, select.POLLIN)
        while readable.poll():
            with self._inflow.handling() as lines:
                if lines is None:
                    return
                for line in lines:
                    if len(line) >= MAX_LINE_LENGTH or received >= MAX_RECEIVED_LENGTH:
                        return
                    received += len(line) + 1
                    self._dispatch(_parse(line.decode(errors="replace")))

    def _fail_pending_calls(self) -> None:
        """Fail all pending calls, because no response can arrive anymore."""
        for request_id in list(self._pending):
            if future := self._pending.pop(request_id, None):
                future.set_exception(EOFError("the other process closed the connection"))

    def _dispatch(self, message: Request | Response | ErrorResponse) -> None:
        if isinstance(message, Request):
            if message.id is None:
                self._functions[message.function](*message.arguments)
            else:
                if not self._call_slots.acquire(blocking=False):
                    self._is_saturated = True
                    self._call_slots.acquire()
                    self._is_saturated = False
                threading.Thread(target=self._serve, args=message, name=str(message.function), daemon=True).start()
            return
        future = self._pending.pop(message.id, None)
        if future is None:
            raise ValueError("a response that matches no request")
        if isinstance(message, ErrorResponse):
            future.set_exception(RaisedThere(str(message.kind), str(message.text)))
        else:
            future.set_result(message.value)

    def _serve(self, request_id: int, function: str, arguments: list[Any]) -> None:
        self._offered.wait()
        try:
            self._send(Response(request_id, self._functions[function](*arguments)))
        except Exception as error:  # Send every exception to the remote caller, which decides how to handle it.
            first = error.args[0] if error.args else ""
            text = first if isinstance(first, str) else " ".join(str(error).split())
            self._send(ErrorResponse(request_id, type(error).__name__, text))
        finally:
            self._call_slots.release()


def _parse(line: str) -> Request | Response | ErrorResponse:
    """Decode one message. Raise ValueError or TypeError if it is malformed."""
    fields = list(json.loads(line, object_hook=from_json))
    if len(fields) == len(Request._fields):
        return Request(*fields)
    if len(fields) == len(Response._fields):
        return Response(*fields)
    return ErrorResponse(*fields)


def run_with_peer(given: Any, tell: Any, target: str, fd: int, args: dict[str, Any]) -> Any:
    """In the child process, call the driver `target` ("module:function") with a `Peer` for the socket `fd`."""
    module, _, name = target.partition(":")
    driver = getattr(importlib.import_module(module), name)
    return driver(given, tell, Peer(socket.socket(fileno=fd)), **args)
