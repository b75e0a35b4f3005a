"""Run one `Node` in a real process, with real time, JSON on the standard streams, and a file as its disk.

`labsupport.node.runner` dispatches the handlers, as it does in the simulator. This module adds an asyncio loop for
input and timers, the Maelstrom protocol, and error responses to invalid client requests.

Handlers run one at a time in a single thread. The process can be killed at any moment, which has two consequences. A
save replaces its file atomically (`Disk`). Each restart also uses a new range of message IDs, so that a late response
to an earlier process cannot match a new request.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import os
import pathlib
import random
import re
import traceback
from collections.abc import Callable
from typing import Any

from labsupport.cluster import SERVICES, TOLD, TRACE, refusal
from labsupport.cluster.local_events import LocalEvent
from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.node import contract
from labsupport.node.codec import from_body, packed_body
from labsupport.node.contract import Node
from labsupport.node.runner import SECOND, Host, Runner, Wait
from labsupport.processes.lines import Lines

# The output buffer is flushed once it holds this many messages, so that no message is delayed for too long.
TOGETHER = 64
# Each time a node restarts, it uses a new range of this many message IDs, so that it does not reuse an ID.
IDS_PER_LIFE = 1_000_000

_CLIENT = re.compile(r"c\d+")
_write = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode


class Disk(dict):
    """A dictionary of a node's saved values, optionally backed by a file.

    Each save writes a new file and renames it over the old one, so a killed process saves all values or none. There is
    no fsync, because a cluster never injects power failures.

    Args:
        path: The file, or None to keep the values in memory only.
    """

    def __init__(self, path: pathlib.Path | None) -> None:
        super().__init__(json.loads(path.read_bytes()) if path is not None and path.exists() else {})
        self._path = path

    def update(self, values: dict[str, Any]) -> None:  # type: ignore[override]
        """Save JSON-compatible values atomically."""
        super().update(values)
        if self._path is not None:
            write_atomically(self._path, json.dumps(self), durable=False)


class ProcessRunner(Runner):
    """A `Runner` for a node in a real process. It exchanges the node's messages over standard input and output.

    Args:
        kind: The `Node` class.
        fds: The file descriptors for reading and for writing messages.
        given: The parsed command line of `labsupport.cluster.run`.
    """

    def __init__(self, kind: type[Node], fds: tuple[int, int], given: argparse.Namespace) -> None:
        super().__init__()
        self.kind, self.table = kind, contract.handlers_of(kind)
        (self.input, self.output), self.given = fds, given
        self.loop = asyncio.new_event_loop()
        self.error: BaseException | None = None
        self.host: Host | None = None  # The `Host` is created when the `init` message gives the node its name.
        self._log = self._report_event
        self._early: list[dict] = []
        self._settings = 0  # This counter gives each `set_timer` call a unique number.
        self._out: list[str] = []
        self._lines = Lines(self.input)

    @property
    def now_us(self) -> int:  # type: ignore[override]  # Real time advances during a handler.
        return int((self.loop.time() - self.given.origin) * SECOND)

    # Event loop

    def run(self) -> int:
        """Handle messages until standard input closes or a handler raises, and return the exit status."""
        self.loop.add_reader(self.input, self._guarded, self._readable)
        try:
            self.loop.run_forever()
        finally:
            with contextlib.suppress(BrokenPipeError):
                self.flush()
        return 0 if self.error is None else 1

    def _guarded(self, act: Callable, *args: Any) -> None:
        """Call ``act(*args)``, and then write out the messages that the node sent during that call. If it raises an
        exception, shut the node down, just as an exception ends a simulation.
        """
        try:
            act(*args)
            self.flush()
        except BrokenPipeError:
            self.loop.stop()  # The router has closed the pipe.
        except BaseException as error:
            self.error = error
            self.loop.stop()

    def _readable(self) -> None:
        lines = self._lines.read()
        if lines is None:
            self.loop.stop()
            return
        for line in lines:
            if line.strip():
                self._take(json.loads(line))

    def report(self) -> str:
        """Return a description of the error that stopped the node, or "" if there was none."""
        error, who = self.error, self.host.name if self.host else "The node"
        if error is None or isinstance(error, LearnerError):
            return str(error or "")
        lines = "".join(traceback.format_exception(type(error), error, error.__traceback__))
        return f"{lines}{who} raised {error!r}, which ended its process."

    # Incoming messages

    def _take(self, message: dict) -> None:
        body, source = message["body"], message.get("src") or ""
        reply_to = body.get("in_reply_to")
        if self.host is None:
            if body.get("type") == "init":
                self._init(body, source)
            else:
                self._early.append(message)  # A peer's message can arrive before `init`.
        elif reply_to is None:
            self._handle(self.host, body, source)
        elif isinstance(reply_to, int) and (wait := self.host.waits.pop(reply_to, None)) is not None:
            if body.get("type") == "error":
                self._resume(wait.coro, None, refusal(body))
            else:
                self._answer(wait, from_body(body, source))

    def _init(self, body: dict, source: str) -> None:
        name, names, given = body["node_id"], body["node_ids"], self.given
        host = self.host = Host(name, self.kind, self.table, client=False)
        host.peers = tuple(other for other in names if other != name)
        host.links = {other: other for other in (*names, *SERVICES)}
        host.token = given.life * IDS_PER_LIFE
        host.disk = Disk(None if given.disk is None else given.disk / f"{name}.json")
        life = f"/{given.life}" if given.life else ""
        host.random = random.Random(None if given.seed is None else f"{given.seed}/node/{name}{life}")
        self._start(host)
        self._put(name, source, {"type": "init_ok", "in_reply_to": body.get("msg_id")})
        for message in self._early:
            self._take(message)

    def _handle(self, host: Host, body: dict, source: str) -> None:
        wire_type = str(body.get("type"))
        body = body if isinstance(body.get("type"), str) else {**body, "type": wire_type}
        try:
            if wire_type not in host.table:
                raise self._unknown(host, wire_type, body, source)
            message = from_body(body, source)
        except LearnerError as error:
            self._refuse(host, 12 if wire_type in host.table else 10, body, source, error)
        else:
            host.links[source] = source
            self._hear(host, message, source)

    def _unknown(self, host: Host, wire_type: str, body: dict, source: str) -> LearnerError:
        try:
            return contract.no_handler(self.kind, host.name, source, from_body(body, source))
        except LearnerError:
            return LearnerError(
                f"{host.name} received a message of unknown type {wire_type!r} from {source}: {_write(body)}",
                cause=contract.close_to(wire_type, host.table) or f"{self.kind.__name__} has no handler for this type",
                do=f"define a @message class for it, and add `def on_{wire_type}(self, message, sender, ctx):`",
            )

    def _refuse(self, host: Host, code: int, body: dict, source: str, error: LearnerError) -> None:
        """Respond with an error if the invalid message `body` is a request from a client. Otherwise, raise `error`."""
        if body.get("msg_id") is None or not _CLIENT.fullmatch(source):
            raise error
        answer = {"type": "error", "in_reply_to": body["msg_id"], "code": code, "text": str(error)}
        self._put(host.name, source, answer)
        os.write(2, f"{error}\n".encode(errors="replace"))

    # Runner hooks

    def _link(self, host: Host, dest: str) -> str:
        if not (isinstance(dest, str) and _CLIENT.fullmatch(dest)):
            raise contract.unknown_node(host.name, dest, list(host.links))
        host.links[dest] = dest
        return dest

    def _transmit(self, link: str, envelope: tuple) -> None:
        _, source, dest, *packed = envelope
        self._put(source, dest, packed_body(*packed))

    def _arm(self, host: Host, name: str, seconds: float) -> None:
        self._settings = host.timers[name] = self._settings + 1
        self.loop.call_later(seconds, self._guarded, self._ring, host, name, self._settings)

    def _ring(self, host: Host, name: str, setting: int) -> None:
        # `setting` identifies the `set_timer` call that scheduled this callback. If it no longer matches, the timer has
        # since been canceled or set again, and must not fire now.
        if host.timers.get(name) == setting:
            del host.timers[name]
            self._fire(host, name)

    def _after(self, host: Host, seconds: float, wait: Wait, call: str) -> None:
        self.loop.call_later(seconds, self._guarded, self._late, host, wait.wait_id)

    def _late(self, host: Host, token: int) -> None:
        # If the response arrived before this timeout, `host.waits` no longer has an entry for the request.
        if wait := host.waits.pop(token, None):
            self._expire(host, wait)

    # Outgoing messages

    def _report_event(self, record: tuple) -> None:
        """Report a local event, such as a timer or a save, to the cluster's trace. If tracing is off, write `ctx.note`
        events to standard error and ignore the other events.
        """
        _, kind, name, detail = record
        if self.given.traced and kind in TOLD:
            self._put(name, TRACE, LocalEvent(kind, detail).as_body())
        elif kind == "note":
            os.write(2, f"{name} {detail[0]} {_write(detail[1])}\n".encode())

    def _put(self, source: str, dest: str, body: dict[str, Any]) -> None:
        """Add a message to the output buffer, and flush the buffer if it is full."""
        self._out.append(_write({"src": source, "dest": dest, "body": body}))
        if len(self._out) >= TOGETHER:
            self.flush()

    def flush(self) -> None:
        """Write all buffered messages."""
        if self._out:
            data = ("\n".join(self._out) + "\n").encode()
            self._out.clear()
            while data:
                data = data[os.write(self.output, data) :]
