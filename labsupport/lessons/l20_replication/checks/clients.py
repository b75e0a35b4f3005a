"""Play the clients of a store: send commands, retry them, and check each result as it arrives."""

from __future__ import annotations

import dataclasses
import itertools
import string
from collections.abc import Callable, Iterator
from typing import cast

from labsupport.lessons.l20_replication.checks.appends import AppendHistory, Call
from labsupport.lessons.l20_replication.contract import Command
from labsupport.sim.core import ClientContext
from labsupport.sim.scripted import BrokenInvariant, Observer, Packet, ScriptedWorld

NAMES = tuple(f"c{number}" for number in range(1, 7))
CROWD = tuple(f"c{number}" for number in range(7, 47))  # These further clients overflow a table of bounded size.
RETRY_S = 0.3


@dataclasses.dataclass(eq=False)
class Request(Call):
    """An operation with the state of its client.

    Attributes:
        to: The server that gets every attempt, or "" if each attempt is routed anew.
        retries: Whether the client resends the command while it has no result.
        latency_s: The time until the result arrived.
        on_result: An action to run at the moment when the result arrives.
    """

    seq: int = 0
    to: str = ""
    retries: bool = True
    latency_s: float = float("inf")
    on_result: Callable[[], object] | None = None


class Clients(Observer):
    """All clients of one run.

    Args:
        route: Returns the server to which an attempt goes.

    Attributes:
        letters: The letters of the future appends.
        pending: The outstanding request of each busy client.
        keys: The keys that have been used.
        quiet_until_s: The end of an outage, during which periodic messages are not worth simulating.
    """

    def __init__(self, world: ScriptedWorld, route: Callable[[Request], str]) -> None:
        self.world = world
        self.letters: Iterator[str] = itertools.cycle(string.ascii_letters)
        self.pending: dict[str, Request] = {}
        self.keys: set[str] = set()
        self.quiet_until_s = 0.0
        self._route = route
        self._history = AppendHistory()
        world.observers.append(self)

    def submit(self, op: str, key: str = "x", *, to: str = "", retries: bool = True, client: str = "") -> Request:
        """Start an operation, by default on the first idle client."""
        client = client or next(name for name in NAMES if name not in self.pending)
        letter = next(self.letters) if op == "append" else ""
        seq = self._context(client).call(op, key, letter or None)
        request = Request(client, key, letter, self.world.now_s, seq=seq, to=to, retries=retries)
        self.pending[client] = request
        self.keys.add(key)
        self._history.called(request)

        def attempt(is_first: bool = False) -> None:
            if request.result is None:
                if is_first or request.retries:
                    self.world.send(client, request.to or self._route(request), Command(client, seq, op, key, letter))
                self.repeat(RETRY_S, attempt)

        attempt(is_first=True)
        return request

    def repeat(self, interval_s: float, send: Callable[[], object]) -> None:
        """Schedule the next periodic message after an interval, or at the end of the current outage."""
        self.world.later(max(interval_s, self.quiet_until_s - self.world.now_s), send)

    def delivered(self, packet: Packet) -> None:
        request = self.pending.get(packet.receiver)
        if request is None or packet.type != "command_result" or packet.fields.get("seq") != request.seq:
            return
        value = packet.fields.get("value")
        if not isinstance(value, str):
            raise BrokenInvariant(f"{packet.sender} answered {request} with {value!r}, which is not a string")
        del self.pending[request.client]
        request.server = packet.sender
        request.latency_s = self.world.now_s - request.called_s
        self._context(request.client).returned(request.seq, value)
        self._history.returned(request, value)
        if request.on_result:
            self.world.later(0.0, request.on_result)

    def _context(self, client: str) -> ClientContext:
        return cast("ClientContext", self.world.hosts[client].ctx)
