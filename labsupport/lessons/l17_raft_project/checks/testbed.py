"""A simulated world whose network and crashes a test case controls while the run is in progress.

The checks cannot script a server's peers, because an answer may use messages of its own, such as those of pre-vote. All
servers therefore run the learner's code, and a test case steers them by dropping, delaying and repeating messages.
"""

from __future__ import annotations

import dataclasses
import itertools
from collections.abc import Callable, Iterable
from typing import Any, Protocol

from labsupport.lessons.l17_raft_project.checks.violations import Violation
from labsupport.node.contract import Node
from labsupport.node.messages import Message
from labsupport.node.runner import SECOND, Host
from labsupport.sim.core import Core, CrashNow, Property, Violated
from labsupport.sim.world import Directed, World

DOWNTIME_S = 0.05  # A server that crashes at a save restarts after this time.


@dataclasses.dataclass(slots=True)
class Packet:
    """A message that has been sent. `envelope` is the simulator's own record of it."""

    sender: str
    receiver: str
    type: str
    fields: dict[str, Any]
    at_s: float
    envelope: tuple

    @property
    def in_reply_to(self) -> int | None:
        """The ID of the request that this message answers, or None."""
        return self.envelope[6]


Selector = Callable[[Packet], bool]


class Observer(Protocol):
    """An object that follows a run. Its methods raise `Violation` when a rule is broken."""

    def sent(self, packet: Packet) -> None:
        """Observe that a message was sent."""

    def delivered(self, packet: Packet) -> None:
        """Observe that a message arrived."""

    def crashed(self, server: str) -> None:
        """Observe that a server crashed."""


class StandIn(Node):
    """A client or server that the check plays. It ignores all messages, and `Testbed.send` sends in its name."""


@dataclasses.dataclass(eq=False)
class Interference:
    """A network fault that affects the selected messages between servers, from the moment at which they are sent.

    Attributes:
        description: What the network does, such as "drops the messages of n1".
        selects: Returns whether a message is affected.
        delays_s: Returns the extra delay of each copy that is delivered. An empty list drops the message.
    """

    description: str
    selects: Selector
    delays_s: Callable[[], list[float]]


class _StopAtViolation(Property):
    """Ends the run after the event in which an observer found a violation.

    Raising an exception at once would interrupt the conversation with the child process in the middle of a handler.
    """

    def after(self, world: Core, name: str, node: Node | None) -> str:
        assert isinstance(world, Testbed)
        return world.found.sentence if world.found else ""


class Testbed(World):
    """A `World` that reports its messages to observers, and lets a test case inject faults at any time.

    Attributes:
        observers: The objects that follow the run.
        packets: All messages so far, by number.
        found: The first violation that an observer has reported.
    """

    __test__ = False  # The name would otherwise make pytest collect this class.

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, properties=[_StopAtViolation], **options)
        self.observers: list[Observer] = []
        self.packets: dict[int, Packet] = {}
        self.found: Violation | None = None
        self.servers = [name for name, host in self.hosts.items() if not host.client]
        self._interferences: list[Interference] = []
        self._crash_points: dict[str, int] = {}
        self._request_ids = itertools.count(1)
        self._log = self._record

    # Acting for the check's own nodes

    def send(self, sender: str, receiver: str, message: Any) -> int:
        """Send a request in the name of a `StandIn`, and return its ID."""
        host = self.hosts[sender]
        request_id = next(self._request_ids)
        # Servers use one-way messages, which a receiver can answer with `ctx.send` as well as with `ctx.reply`.
        self._send(host, receiver, message, request_id if host.client else None)
        return request_id

    def later(self, delay_s: float, action: Callable[[], object]) -> None:
        """Call `action` after a delay in simulated time."""

        def act(*_: object) -> int:
            action()
            return 1

        self._at(self.now_us + int(delay_s * SECOND), act, None, None)

    def remark(self, text: str) -> None:
        """Record in the trace what the network does."""
        self.records.append((self.now_us, "note", "", (text, {})))

    def stop(self, name: str, sentence: str) -> None:
        """End the run because of a violation, unless it has already ended."""
        if self.violation is None:
            self._acting = None
            self._end(Violated(name, sentence))

    # Network faults

    def partition(self, *groups: Iterable[str]) -> None:
        """Connect only the servers within each group. A server in no group is isolated."""
        connected = {pair for group in groups for pair in itertools.permutations(group, 2)}
        self.cut(set(itertools.permutations(self.servers, 2)) - connected)

    def interfere(self, description: str, selects: Selector, delays_s: Callable[[], list[float]]) -> Interference:
        """Start a network fault. See `Interference` for the arguments."""
        interference = Interference(description, selects, delays_s)
        self._interferences.append(interference)
        self.remark(description)
        return interference

    def drop(self, what: str, selects: Selector) -> Interference:
        """Start dropping the selected messages, which `what` describes."""
        return self.interfere(description=f"drops {what}", selects=selects, delays_s=list)

    def lift(self, *interferences: Interference) -> None:
        """End network faults. Messages that they have delayed still arrive."""
        for interference in interferences:
            if interference in self._interferences:
                self._interferences.remove(interference)
                self.remark(f"no longer {interference.description}")

    def redeliver(self, what: str, packets: Iterable[Packet]) -> None:
        """Deliver delayed duplicates of earlier messages now, in the given order."""
        self.remark(f"delivers delayed duplicates of {what}")
        for packet in packets:
            self._at(self.now_us, self._arrive_late, self.hosts[packet.receiver], packet.envelope)

    # Crashes

    def reboot(self, server: str, downtime_s: float = DOWNTIME_S, at_save: str = "") -> None:
        """Crash a server, and restart it after `downtime_s`."""
        self.crash(server, at_save=at_save)
        self._at(self.now_us + int(downtime_s * SECOND), self._start_due, self.hosts[server], "restart")

    def crash_at_save(self, server: str, point: int) -> None:
        """Reboot a server at a future save: 0 is before its next save, 1 is after it, 2 is before the second one."""
        self._crash_points[server] = point

    def end_faults(self) -> None:
        """Heal the network, and resume or restart every server."""
        self._crash_points.clear()
        self.lift(*self._interferences)
        self.heal()
        for server in self.servers:
            self.resume(server)
            self._at(self.now_us, self._start_due, self.hosts[server], "restart")

    # Hooks of the simulator

    def _record(self, record: tuple) -> None:
        self.records.append(record)
        _, kind, node, detail = record
        if kind == "send":
            number, sender, receiver, message_class, parts, *_ = detail
            fields = dict(zip(message_class.wire_names, parts, strict=True))
            self.packets[number] = Packet(sender, receiver, message_class.wire_type, fields, self.now_s, detail)
        if self.found is not None:
            return
        try:
            for observer in self.observers:
                if kind == "send" and self.hosts[node].kind is not StandIn:
                    observer.sent(self.packets[detail[0]])
                elif kind == "deliver":
                    observer.delivered(self.packets[detail[0]])
                elif kind == "crash":
                    observer.crashed(node)
        except Violation as violation:
            self.found = violation

    def _transmit(self, link: Directed, envelope: tuple) -> None:
        target, rule, stream = link
        packet = self.packets[envelope[0]]
        is_between_servers = not target.client and not self.hosts[packet.sender].client
        # After a violation, the message may be malformed, and the run is about to end.
        active = self._interferences if is_between_servers and self.found is None else []
        interference = next((one for one in active if one.selects(packet)), None)
        if interference is None:
            super()._transmit(link, envelope)
            return
        delays_s = interference.delays_s()
        if not delays_s:
            self._lose(target, envelope, why="dropped by the network")
        for delay_s in delays_s:
            self._at(self.now_us + rule.draw_delay_us(stream) + int(delay_s * SECOND), self._arrive, target, envelope)

    def _arrive_late(self, host: Host, envelope: tuple) -> int:
        # A delayed message has already passed the place where a later partition cuts the network.
        return self._deliver(host, envelope) if host.up else 0

    def _hear(self, host: Host, message: Message, sender: str) -> None:
        if host.kind is not StandIn:
            super()._hear(host, message, sender)

    def _at_save(self, host: Host, side: str) -> None:
        if host.name not in self._crash_points:
            return
        self._crash_points[host.name] -= 1
        if self._crash_points[host.name] < 0:
            del self._crash_points[host.name]
            self.reboot(host.name, at_save=side)
            raise CrashNow
