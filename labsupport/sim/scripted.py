"""Simulate a cluster whose network and crashes a script controls while the run is in progress.

A network may drop, delay or repeat any message, so every scripted run is a possible one. Many of them are too rare for
random faults to find, because two events have to overlap at the right moment. A script produces that moment directly.

A script alternates between `World.run` and the methods of `ScriptedWorld`. It sees each message as a `Packet`, changes
the fate of selected packets with an `Interference`, and checks invariants at every step with an `Observer`.
`labsupport.sim.scripted_faults` generates such scripts from a seed.

Designs differ in their timing, so a script that waits for a fixed time can pass without having tested anything. It
therefore states each *goal*, a situation that depends on the nodes' behavior, and waits for it with `reach`.
The faults `hold`, `redeliver` and `crash_at_save` state their own goal, which is to take effect at least once.
"""

from __future__ import annotations

import dataclasses
import itertools
from collections.abc import Callable, Collection, Coroutine, Iterable, Sequence
from typing import Any

from labsupport.errors import LearnerError
from labsupport.node.contract import Node
from labsupport.node.faults import Link
from labsupport.node.messages import Message
from labsupport.node.runner import SECOND, Host, Wait
from labsupport.node.trace import Event
from labsupport.node.verdict import Cited, FailedAssertion, Named, proved
from labsupport.sim.core import Core, CrashNow, Property, Violated
from labsupport.sim.evidence import About
from labsupport.sim.packet import Packet
from labsupport.sim.world import Directed, World

DOWNTIME_S = 0.05  # By default, a rebooted server restarts after this time.
POLL_INTERVAL_S = 0.002  # This is how often `reach` tests its condition.
HOLD_GOAL = "a message is held back"
DUPLICATE_GOAL = "an earlier message is delivered again"
CRASH_GOAL = "a node crashes at a save"
INJECTED_IDS = 10**9  # The IDs of injected requests start here, far above those of the nodes.


Selector = Callable[[Packet], object]


class BrokenInvariant(Exception):
    """A broken rule, which ends the run. An `Observer` or a test case raises it, and a check makes it the verdict.

    Args:
        sentence: What happened, for the first line of the verdict.
        kind: Any value that tells the check's rules apart, so that a test case can diagnose the failure.
        misconception: The mistake that the failure proves by itself, as in `Trial.must`.
        requirement: The number or the name of the requirement that it breaks. The default is that of the test case.
        expected, got: The two sides of the comparison.
        about: See `Trial.must`. The default event is the one at which an observer raises the exception.
        nodes: The nodes whose events explain the failure. By default, all servers' events do.
        since_s: The time at which these events begin.
        show: Selects the events to show, instead of `Trial.select_evidence`.
        details: Lines to show above the events.
    """

    def __init__(
        self,
        sentence: str = "",
        *,
        kind: object = None,
        misconception: Named = "",
        requirement: Cited = "",
        expected: object = "",
        got: object = "",
        about: About = None,
        nodes: Iterable[str] = (),
        since_s: float = 0.0,
        show: Callable[[Event], bool] | None = None,
        details: Sequence[str] = (),
    ) -> None:
        super().__init__(sentence)
        self.sentence = sentence
        self.kind = kind
        self.misconception = proved(misconception)
        self.requirement = requirement
        self.expected = expected
        self.got = got
        self.about = about
        self.nodes = list(nodes)
        self.since_s = since_s
        self.show = show
        self.details = details


class Observer:
    """The base class of objects that follow a run. Override the methods that you need.

    A method may raise `BrokenInvariant` or start an `Interference`. It runs in the middle of a node's handler, so it
    must use `ScriptedWorld.later` to crash a node.
    """

    def sent(self, packet: Packet) -> None:
        """Observe that a node other than a `StandIn` sends a message, before any interference applies to it."""

    def delivered(self, packet: Packet) -> None:
        """Observe that a message has arrived, before its receiver handles it."""

    def saved(self, server: str, values: dict[str, Any]) -> None:
        """Observe that the values of one `ctx.save` have reached the disk."""

    def crashed(self, server: str) -> None:
        """Observe that a server has crashed."""


class StandIn(Node):
    """A client or server that the script plays. It ignores all messages, and `ScriptedWorld.send` sends in its name."""


@dataclasses.dataclass(eq=False)
class Interference:
    """A network fault that affects selected messages. If several select a message, the oldest one applies.

    Without `delays_s` or `link`, it holds the messages back until they are released.

    Attributes:
        description: What the network does, such as "drops the messages of n1". With "", the trace does not mention it.
        selects: Returns whether a message is affected.
        delays_s: Returns the extra delay of each copy that is delivered. An empty list drops the message.
        link: The behavior of the link for the selected messages. It cannot be combined with `on_arrival`.
        on_arrival: Whether messages are selected when they arrive instead of when they are sent. The fault then also
            affects the messages that are already in flight.
        affects_clients: Whether the messages from and to clients can be selected too.
        held: The messages that are being held back, oldest first.
    """

    description: str
    selects: Selector
    delays_s: Callable[[], Sequence[float]] | None = None
    link: Link | None = None
    on_arrival: bool = False
    affects_clients: bool = False
    held: list[Packet] = dataclasses.field(default_factory=list)

    def __post_init__(self) -> None:
        if self.link is not None and (self.on_arrival or self.delays_s is not None):
            raise LearnerError(
                "An interference with a link cannot also have delays_s or on_arrival.",
                cause="a link decides a message's delay at the moment when the message is sent",
                do="pass either link or delays_s",
            )


class Invariant(Property):
    """Ends the run after the event in which an observer found a violation.

    Raising an exception at once would interrupt a handler, which may be running in another process.
    """

    def after(self, world: Core, name: str, node: Node | None) -> str:
        assert isinstance(world, ScriptedWorld)
        return str(world.found)


class ScriptedWorld(World):
    """A `World` that reports its events to observers, and lets a script inject faults at any time.

    It takes the arguments of `World`. In a check, select it with ``makes = ScriptedWorld``.

    Attributes:
        servers: The names of the nodes that are not clients.
        observers: The objects that follow the run. Append yours.
        packets: All messages so far, by number.
        interferences: The current network faults, oldest first.
        goals: Whether each goal of the script has been reached at least once.
        found: The first violation that an observer has raised, or None.
        found_at: The index in the trace of the event at which it was raised, or None.

    >>> from labsupport import Node, message
    >>> from labsupport.sim.scripted import ScriptedWorld
    >>> @message
    ... class Greeting:
    ...     pass
    >>> class Greeter(Node):
    ...     def on_start(self, ctx):
    ...         self.greetings = 0
    ...         ctx.send(ctx.peers[0], Greeting())
    ...     def on_greeting(self, message, sender, ctx):
    ...         self.greetings += 1
    >>> world = ScriptedWorld(Greeter, nodes=2)
    >>> fault = world.hold("the messages to n2", lambda packet: packet.receiver == "n2")
    >>> world.run()
    >>> fault.held
    [<greeting from n1 to n2: {}>]
    >>> world.redeliver("the greeting", fault.held)
    >>> world.lift(fault)
    >>> world.run()
    >>> world["n2"].greetings
    2
    """

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self.servers = [name for name, host in self.hosts.items() if not host.client]
        self.observers: list[Observer] = []
        self.packets: dict[int, Packet] = {}
        self.interferences: list[Interference] = []
        self.found: BrokenInvariant | None = None
        self.found_at: int | None = None
        self._crash_points: dict[str, tuple[int, float]] = {}
        self.goals: dict[str, bool] = {}
        self._late_timers: dict[str, list[tuple]] = {}
        self._played_types: dict[str, Collection[str]] = {}
        self._request_ids = itertools.count(1)
        self._store = self._log
        self._log = self._record

    # Waiting and goals

    def poll(self, condition: Callable[[], object], timeout_s: float, step: Callable[[], object]) -> bool:
        """Call `step`, which lets time pass, until `condition` holds or the time is up. Return whether it holds."""
        deadline_s = self.now_s + timeout_s
        while not condition():
            if self.now_s >= deadline_s:
                return False
            step()
        return True

    def reached(self, goal: str, holds: object) -> bool:
        """Record whether the situation `goal` has arisen, and return that.

        A missed goal is never a failure, and the script can try another way. A check reports a case as not applicable
        if none of its simulations has reached the goal.
        """
        self.goals[goal] = self.goals.get(goal, False) or bool(holds)
        return bool(holds)

    def reach(
        self, goal: str, condition: Callable[[], object], timeout_s: float, go_on: Callable[[float], object]
    ) -> bool:
        """Simulate until `condition` holds or the timeout expires, and pass the result to `reached`.

        `go_on` continues the simulation until a given time, as `Trial.go_on` does.
        """
        self.poll(lambda: self.violation or condition(), timeout_s, lambda: go_on(self.now_s + POLL_INTERVAL_S))
        return self.reached(goal, condition())

    # The script's own actions

    def take_over(self, server: str, wire_types: Collection[str]) -> None:
        """Play a server like a `StandIn` from now on, but let its code answer all other types than `wire_types`.

        The script thus need not understand the messages that a design adds, such as a pre-vote.
        """
        self._played_types[self._host(server).name] = wire_types
        self._late_timers.setdefault(server, [])
        self.remark(f"lets the check play {server}")

    def send(self, sender: str, receiver: str, message: Any) -> int:
        """Send a request in the name of a `StandIn`, and return its ID."""
        host = self._host(sender)
        request_id = next(self._request_ids)
        # Servers use one-way messages, which a receiver can answer with `ctx.send` as well as with `ctx.reply`.
        self._send(host, receiver, message, request_id if host.client else None)
        return request_id

    def respond(self, request: Packet, response: Any) -> None:
        """Answer a request in the name of the `StandIn` that it was sent to, as `ctx.reply` would."""
        self._send(self.hosts[request.receiver], request.sender, response, None, request.request_id)

    def inject(self, sender: str, receiver: str, message: Any, *, as_rpc: bool = False) -> None:
        """Deliver a message in any node's name, despite any fault. Observers see only its delivery.

        With `as_rpc`, the message is a request for which the sender no longer waits, so it ignores a `ctx.reply`.
        """
        host = self._host(sender)
        target = self._host(receiver)
        self._number += 1
        request_id = INJECTED_IDS + self._number if as_rpc else None
        envelope = (self._number, host.name, receiver, type(message), message._pack(), request_id, None)
        self._store((self.now_us, "send", sender, envelope))
        self.packets[self._number] = Packet(envelope, self.now_s)
        self._at(self.now_us, self._arrive_late, target, envelope)

    def spawn(self, client: str, task: Callable[[Any], Coroutine]) -> None:
        """Run the coroutine ``task(ctx)`` on a client, as soon as the simulation continues."""
        host = self._host(client)
        self.later(0, lambda: self._resume(task(host.ctx)))

    def later(self, delay_s: float, action: Callable[[], object]) -> None:
        """Call `action` inside the simulation, after a delay in simulated time."""
        self._at(self._after_us(delay_s), _call, None, action)

    def remark(self, text: str, node: str = "") -> None:
        """Add a line to the trace, as a note of `node` or, by default, of the network."""
        self._store((self.now_us, "note", node, (text, {})))

    def stop(self, name: str, sentence: str) -> None:
        """End the run because of a violation, unless it has already ended."""
        if self.violation is None:
            self._acting = None
            self._end(Violated(name, sentence))

    # Network faults

    def partition(self, *groups: Iterable[str]) -> None:
        """Connect only the servers within each group. A server in no group is isolated.

        Groups that overlap make a partial partition. For a one-way partition, pass the broken links to `cut`.
        """
        sides = [[self._host(name).name for name in group] for group in groups]
        connected = {pair for side in sides for pair in itertools.permutations(side, 2)}
        self.cut(set(itertools.permutations(self.servers, 2)) - connected)

    def interfere(
        self, description: str, selects: Selector, delays_s: Callable[[], Sequence[float]] | None = None, **options: Any
    ) -> Interference:
        """Start a network fault, and return it. See `Interference` for the arguments."""
        interference = Interference(description, selects, delays_s, **options)
        self.interferences.append(interference)
        if description:
            self.remark(description)
        return interference

    def drop(self, what: str, selects: Selector, **options: Any) -> Interference:
        """Start dropping the selected messages, which `what` describes."""
        return self.interfere(description=what and f"drops {what}", selects=selects, delays_s=list, **options)

    def hold(self, what: str, selects: Selector, **options: Any) -> Interference:
        """Start holding back the selected messages, which `what` describes."""
        self.reached(HOLD_GOAL, False)
        return self.interfere(description=what and f"holds back {what}", selects=selects, **options)

    def release(self, interference: Interference) -> None:
        """Let the messages that a fault has held continue. Any current fault that selects one applies to it again."""
        held = interference.held
        interference.held = []
        for packet in held:
            if interference.on_arrival:
                self._at(self.now_us, self._arrive, self.hosts[packet.receiver], packet.envelope)
            else:
                sender = self.hosts[packet.sender]
                link = sender.links.get(packet.receiver) or self._link(sender, packet.receiver)
                self._transmit(link, packet.envelope)

    def lift(self, *interferences: Interference) -> None:
        """End network faults, unless they have ended. The messages that they have delayed or held still arrive."""
        for interference in interferences:
            if interference in self.interferences:
                self.interferences.remove(interference)
                if interference.description:
                    self.remark(f"no longer {interference.description}")
                self.release(interference)

    def redeliver(self, what: str, packets: Iterable[Packet], gap_s: float = 0.0) -> None:
        """Deliver delayed duplicates of earlier messages in the given order, `gap_s` apart, despite any fault."""
        if what:
            self.remark(f"delivers delayed duplicates of {what}")
        gap_us = self._after_us(gap_s) - self.now_us
        packets = list(packets)
        self.reached(DUPLICATE_GOAL, packets)
        for position, packet in enumerate(packets):
            self._at(self.now_us + position * gap_us, self._arrive_late, self.hosts[packet.receiver], packet.envelope)

    # Clocks

    def set_clock(self, server: str, offset_s: float) -> None:
        """Step a server's clock to `offset_s` ahead of the true time. Its timers and sleeps are not affected."""
        host = self._host(server)
        host.offset = offset_s + self.now_s * (1 - host.rate)
        self.remark(f"lets the check set the clock of {server} to the true time {offset_s * 1000:+.0f} ms")

    def hold_timers(self, server: str) -> None:
        """Postpone a server's timers, sleeps and RPC timeouts, so that it still awaits a response that is held."""
        self._late_timers.setdefault(self._host(server).name, [])
        self.remark(f"delays the timers of {server}")

    def release_timers(self, server: str) -> None:
        """Let the timers that `hold_timers` has postponed fire now."""
        for event in self._late_timers.pop(server, ()):
            self._at(self.now_us, *event)

    # Crashes

    def reboot(self, server: str, downtime_s: float = DOWNTIME_S, at_save: str = "") -> None:
        """Crash a server, and restart it after `downtime_s`. `at_save` is passed to `crash`."""
        host = self._host(server)
        self.crash(server, at_save=at_save)
        self._at(self._after_us(downtime_s), self._start_due, host, "restart")

    def crash_at_save(self, server: str, point: int, downtime_s: float = DOWNTIME_S) -> None:
        """Reboot a server at a future save: 0 is before its next save, 1 is after it, 2 is before the second one."""
        self._crash_points[self._host(server).name] = (point, downtime_s)
        self.reached(CRASH_GOAL, False)

    def cancel_crashes_at_saves(self) -> None:
        """Cancel the calls of `crash_at_save` that have not caused a crash yet."""
        self._crash_points.clear()

    def end_faults(self) -> None:
        """End the script's faults: heal the network, and resume or restart every server. `calm` ends random faults."""
        self.cancel_crashes_at_saves()
        self.lift(*self.interferences)
        self.heal()
        for server in self.servers:
            self.resume(server)
            if server not in self._played_types:
                self.release_timers(server)
            self._at(self.now_us, self._start_due, self.hosts[server], "restart")

    def _host(self, name: str) -> Host:
        if name not in self.hosts:
            raise LearnerError(f"There is no node called {name!r}.", do=f"choose from {', '.join(self.hosts)}")
        return self.hosts[name]

    def _after_us(self, delay_s: float) -> int:
        if not delay_s >= 0:
            raise LearnerError(f"A delay of {delay_s!r} s is not valid.", do="pass zero or more seconds")
        return self.now_us + int(delay_s * SECOND)

    # Hooks of the simulator

    def _record(self, record: tuple) -> None:
        self._store(record)
        at_us, kind, node, detail = record
        if kind == "send":
            self.packets[detail[0]] = Packet(detail, at_us / SECOND)
        if self.found is not None:
            return
        index = len(self.records) - 1
        try:
            for observer in self.observers:
                if kind == "deliver":
                    observer.delivered(self.packets[detail[0]])
                elif kind == "send" and self.hosts[node].kind is not StandIn and node not in self._played_types:
                    observer.sent(self.packets[detail[0]])
                elif kind == "save":
                    observer.saved(node, detail)
                elif kind == "crash":
                    observer.crashed(node)
        except (BrokenInvariant, FailedAssertion) as violation:
            self.found = violation if isinstance(violation, BrokenInvariant) else BrokenInvariant(str(violation))
            self.found_at = index
            self.node_inspectors.append(Invariant())

    def _end(self, violated: Violated) -> None:
        if violated.event is None and violated.error is None:
            violated.event = self.found_at
        super()._end(violated)

    def _interference_with(self, envelope: tuple, *, on_arrival: bool) -> Interference | None:
        if self.found is not None:
            return None  # The message may be malformed, and the run is about to end.
        packet = self.packets[envelope[0]]
        has_client = self.hosts[packet.sender].client or self.hosts[packet.receiver].client
        for one in self.interferences:
            if one.on_arrival == on_arrival and (one.affects_clients or not has_client) and one.selects(packet):
                return one
        return None

    def _extra_delays_s(self, interference: Interference, target: Host, envelope: tuple) -> Sequence[float]:
        """Hold or drop a selected message, or return the extra delay of each of its copies."""
        if interference.delays_s is None:
            interference.held.append(self.packets[envelope[0]])
            self.reached(HOLD_GOAL, True)
            return ()
        delays_s = interference.delays_s()
        if not delays_s:
            self._lose(target, envelope, why="dropped by the network")
        return delays_s

    def _transmit(self, link: Directed, envelope: tuple) -> None:
        interference = self._interference_with(envelope, on_arrival=False) if self.interferences else None
        target, rule, stream = link
        if interference is None:
            super()._transmit(link, envelope)
        elif interference.link is not None:
            super()._transmit((target, interference.link, stream), envelope)
        else:
            for delay_s in self._extra_delays_s(interference, target, envelope):
                self._at(self._after_us(delay_s) + rule.draw_delay_us(stream), self._arrive, target, envelope)

    def _arrive(self, host: Host, envelope: tuple) -> int:
        interference = self._interference_with(envelope, on_arrival=True) if self.interferences else None
        if interference is None:
            return super()._arrive(host, envelope)
        for delay_s in self._extra_delays_s(interference, host, envelope):
            self._at(self._after_us(delay_s), super()._arrive, host, envelope)
        return 0

    def _arrive_late(self, host: Host, envelope: tuple) -> int:
        # A delayed message has already passed the place where a later partition cuts the network.
        if host.paused:
            host.backlog.append((self._arrive_late, host, envelope))
            return 0
        return self._deliver(host, envelope) if host.up else 0

    def _hear(self, host: Host, message: Message, sender: str) -> None:
        if host.kind is not StandIn and message.wire_type not in self._played_types.get(host.name, ()):
            super()._hear(host, message, sender)

    def _timer_due(self, host: Host, name: str) -> int:
        if host.name not in self._late_timers:
            return super()._timer_due(host, name)
        self._late_timers[host.name].append((self._timer_due, host, name))
        return 0

    def _wait_due(self, host: Host, wait: Wait) -> int:
        if host.name not in self._late_timers:
            return super()._wait_due(host, wait)
        self._late_timers[host.name].append((self._wait_due, host, wait))
        return 0

    def _at_save(self, host: Host, side: str) -> None:
        if host.name in self._crash_points:
            point, downtime_s = self._crash_points.pop(host.name)
            if self.reached(CRASH_GOAL, point <= 0):
                self.reboot(host.name, downtime_s, at_save=side)
                raise CrashNow
            self._crash_points[host.name] = (point - 1, downtime_s)
        super()._at_save(host, side)


def _call(host: None, action: Callable[[], object]) -> int:
    action()
    return 1
