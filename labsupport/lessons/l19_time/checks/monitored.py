"""The base classes of this lesson's checks, in which a monitor judges every message as it is sent.

A test case only produces requests and faults. The monitor knows what no node can know, such as the true time and the
causal order, and derives each diagnosis from the run. It never interprets the metadata that the learner's nodes
exchange, so any design can pass.

Each check has a few short cases, which give the common mistakes a readable run, and then a search. A run of the search
enables a random subset of the actions that the exercise allows, and ends with a liveness phase. Long delays and long
histories are limited by *effort* instead of a fixed size. They thereby outlast the timeouts and tables of a typical
answer, and stay affordable for one that polls or sends its whole history.
"""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from labsupport.checks.scripted import ScriptedTrial
from labsupport.checks.trial import Nodes, names_of
from labsupport.node.faults import NO_FAULT
from labsupport.node.letters import letter
from labsupport.node.trace import brief
from labsupport.node.verdict import Cited
from labsupport.sim.evidence import Deadline
from labsupport.sim.scripted import BrokenInvariant, Observer, Packet, ScriptedWorld, StandIn
from labsupport.sim.swarm import some_of

CLIENT = "client"
STARTUP_S = 1.0  # Exercises 19.1 and 19.5 let a node delay or ignore requests for this long after it starts.
SLICE_S = 0.2
LONGEST_DELAY_S = 5_000_000.0  # These 58 days also overflow a 32-bit count of milliseconds.
DELAYS_S = (3.0, 15.0, 100.0, 4000.0, LONGEST_DELAY_S)
LONG_HISTORY = 1100  # This many steps overflow a table of 1,024 entries.
# One unit of effort is one event in the trace, or this many characters that are sent or saved.
CHARS_PER_EFFORT = 100
HISTORY_EFFORT = 15_000
SEARCH_EFFORT = 1200
DELAY_EFFORT = 60
# These names are not numbered in order, and one is a prefix of others.
NAMES = ("n1", "n10", "n11", "n2", "eu-a")
# These strings are falsy, contain separators, sort differently as numbers, or differ only in case or spacing.
STRINGS = ("", "0", "9", "10", "a", "A", "a ", "a:1", "b-1", "c-1", "a/b,c|d")


def describe(packet: Packet) -> str:
    """Return a message as the evidence shows it."""
    return brief({"type": packet.type, **packet.fields})


def read_fields(packet: Packet, wire_type: str, *, requirement: Cited, **types: type) -> list[Any]:
    """Return the named fields of a learner's message, after checking its type and theirs."""
    fields = packet.fields
    fits = all(name in fields and kind in (object, type(fields[name])) for name, kind in types.items())
    if packet.type != wire_type or not fits:
        form = ", ".join(name if kind is object else f"{name}: {kind.__name__}" for name, kind in types.items())
        raise BrokenInvariant(
            f"{packet.sender} sent {describe(packet)} to {packet.receiver}, which expects {wire_type}({form})",
            nodes=[packet.sender],
            requirement=requirement,
        )
    return [fields[name] for name in types]


class Monitor(Observer):
    """An observer that raises `BrokenInvariant`."""

    def __init__(self, world: ScriptedWorld) -> None:
        self.world = world
        world.observers.append(self)

    def require_progress(self) -> None:
        """Raise `BrokenInvariant` if some work is unfinished. A case calls this after its liveness phase."""
        raise NotImplementedError

    def allows_pause(self) -> bool:
        """Return whether the exercise lets nodes be paused, and no time limit is running."""
        return False


@dataclasses.dataclass
class Request:
    """A client's request that a node has received and not answered yet."""

    packet: Packet
    during_startup: bool


class RequestMonitor(Monitor):
    """A monitor that pairs each reply with its request. A crash cancels the requests that its node has received."""

    def __init__(self, world: ScriptedWorld) -> None:
        super().__init__(world)
        self.pending: dict[int | None, Request] = {}
        self._started_s: dict[str, float] = {}
        self._records_read = 0

    def reply_requirement(self, packet: Packet) -> int:
        """Return the number of the requirement that demands exactly one reply, given a request or a reply."""
        return 1

    def requested(self, request: Request) -> None:
        """Observe that a request has reached its node."""

    def replied(self, request: Request, reply: Packet) -> None:
        """Judge the reply to a request."""
        raise NotImplementedError

    def delivered(self, packet: Packet) -> None:
        if packet.sender == CLIENT:
            request = Request(packet, during_startup=packet.at_s <= self.started_s(packet.receiver) + STARTUP_S)
            self.pending[packet.request_id] = request
            self.requested(request)

    def sent(self, packet: Packet) -> None:
        if packet.receiver != CLIENT:
            return
        request = self.pending.pop(packet.in_reply_to, None)
        if request is None or request.packet.receiver != packet.sender:
            raise BrokenInvariant(
                f"{packet.sender} sent {describe(packet)}, which answers no open request. Call ctx.reply once for "
                "each request",
                nodes=[packet.sender],
                requirement=self.reply_requirement(packet),
            )
        self.replied(request, packet)

    def crashed(self, server: str) -> None:
        self.pending = {number: one for number, one in self.pending.items() if one.packet.receiver != server}

    def started_s(self, server: str) -> float:
        """Return the time of a server's latest start."""
        for at_us, kind, node, _ in self.world.records[self._records_read :]:
            if kind == "restart":
                self._started_s[node] = at_us / 1e6
        self._records_read = len(self.world.records)
        return self._started_s.get(server, 0.0)

    def is_ready(self, server: str) -> bool:
        """Return whether a server must answer a request that arrives now."""
        return self.world.hosts[server].up and self.world.now_s > self.started_s(server) + STARTUP_S

    def unanswered(self) -> list[Packet]:
        """Return the open requests that their nodes may not ignore."""
        return [request.packet for request in self.pending.values() if not request.during_startup]

    def require_progress(self) -> None:
        for packet in self.unanswered():
            raise BrokenInvariant(
                f"{packet.receiver} had not replied to {describe(packet)} after {self.world.now_s - packet.at_s:.2f} s",
                nodes=[packet.receiver],
                about=[packet, Deadline()],
                requirement=self.reply_requirement(packet),
            )


class MonitoredTrial(ScriptedTrial):
    """A trial whose script plays the clients, and whose monitor decides the verdict."""

    monitor: Monitor

    def create_world(self, nodes: Nodes, client: str = CLIENT, **faults: Any) -> None:
        """Create the simulation. The client's messages take no time, so a request arrives when it is sent."""
        self.client = client
        self.play(nodes, 0.0, clients={client: StandIn}, client_link=NO_FAULT, **faults)

    def request(self, node: str, wire_type: str, **fields: Any) -> int:
        """Send a request from the client, let the node handle it, and return its ID."""
        request_id = self.world.send(self.client, node, letter(wire_type, fields))
        self.wait(0.00001)
        return request_id

    def wait(self, duration_s: float) -> None:
        """Continue the simulation."""
        until_s = self.world.now_s + duration_s
        # The limit on events applies to each slice, because many requests that poll at once are not a flood.
        while self.world.now_s + SLICE_S < until_s:
            self.go_on(self.world.now_s + SLICE_S)
        self.go_on(until_s)
        self.require_no_violation()

    def _advance(self, until_s: float, max_events: int) -> bool:
        """Simulate at most `max_events` events, and return whether the time `until_s` was reached."""
        limit = self.world.events + max_events
        self.world.advance(until_s, max_events)
        self.require_no_violation()
        return self.world.events < limit

    def step_until(self, condition: Callable[[], object], timeout_s: float) -> None:
        """Stop at the very event that makes the condition hold, so that the next fault strikes at that moment."""
        deadline_s = self.world.now_s + timeout_s
        for _ in self.affordable_steps(effort=SEARCH_EFFORT):
            if condition() or self._advance(deadline_s, max_events=1):
                return

    def wait_long(self, seconds: float, effort: int = DELAY_EFFORT) -> bool:
        """Let a long time pass, and return whether all of it has.

        If nodes use up the effort by polling, pause them for the rest, or else stop early.
        """
        deadline_s = self.world.now_s + seconds
        for _ in self.affordable_steps(effort=effort):
            if self._advance(deadline_s, max_events=10):
                return True
        if is_pause_allowed := self.monitor.allows_pause():
            nodes = [name for name, host in self.world.hosts.items() if host.kind is not StandIn]
            for node in nodes:
                self.world.pause(node)
            self._advance(deadline_s, max_events=sys.maxsize)
            for node in nodes:
                self.world.resume(node)
        return is_pause_allowed

    def affordable_steps(self, count: int = sys.maxsize, effort: float = HISTORY_EFFORT) -> Iterator[int]:
        """Count like `range`, but stop once the body of the loop has used up the effort."""
        records = self.world.records
        for step in range(count):
            known = len(records)
            yield step
            for _, kind, _, detail in records[known:]:
                effort -= 1
                if kind in ("send", "save"):
                    values = self.world.packets[detail[0]].fields if kind == "send" else detail
                    effort -= len(str(values)) / CHARS_PER_EFFORT
            if effort <= 0:
                return

    def random_actions(self, count: int, always: Mapping[str, int], sometimes: Mapping[str, int]) -> Iterator[str]:
        """Yield up to `count` actions with the given frequencies. A run uses only a subset of `sometimes`."""
        mix = {**always, **some_of(self.random, sometimes)}
        actions = self.random.choices(list(mix), list(mix.values()), k=count)
        return (actions[step] for step in self.affordable_steps(count, SEARCH_EFFORT))

    def random_names(self, count: int) -> Sequence[str]:
        return self.random.choice((names_of(count), self.random.sample(NAMES, count)))

    def random_strings(self) -> list[str]:
        """Return the `STRINGS` from a random start and in a random direction, so that similar ones stay together."""
        start = self.random.randrange(len(STRINGS))
        return [*STRINGS[start:], *STRINGS[:start]][:: self.random.choice((1, -1))]

    def wait_for_startup(self) -> None:
        """End the faults, and continue until the first moment at which every node must answer."""
        self.world.end_faults()
        self.wait(STARTUP_S + 0.001)
