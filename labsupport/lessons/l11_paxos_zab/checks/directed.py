"""A simulated cluster in which a test case decides when clients send requests and which messages are delayed.

A network may delay any message for any time, so every scripted run is possible. Most of them are too rare for random
testing to find, because two proposers have to overlap at the right moment. A script produces that moment directly, and
its evidence is only about twenty events long.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable
from typing import Any, ClassVar

from labsupport.checks.scripted import ScriptedTrial
from labsupport.checks.trial import FAULTS, names_of
from labsupport.node.contract import Node
from labsupport.node.faults import Link, Partition
from labsupport.node.letters import letter
from labsupport.node.messages import Message, RequestFailed
from labsupport.node.trace import Event
from labsupport.sim.scripted import HOLD_GOAL, BrokenInvariant, Packet

CLIENT_TIMEOUT_S = 60.0  # This is much longer than any wait in a script.
ANNOUNCEMENT_TYPE = "chosen"  # A node may announce the chosen value to other nodes with this type of message.
ANNOUNCEMENT_DELAY_S = 1.0
POLL_INTERVAL_S = 0.001  # This is the shortest interval. `wait_until` polls less often as its wait gets longer.
# This link is the fastest, so a reply reaches its client before a message sent at the same time reaches another node.
CLIENT_LINK = Link(delay_ms=0.9, least_ms=0.0, distribution="constant")
STEADY_LINK = Link(delay_ms=1.0, least_ms=0.0, distribution="constant")
SLOW_LINK = Link(delay_ms=20.0, least_ms=0.0, distribution="constant")
DUPLICATING_LINK = Link(delay_ms=1.0, least_ms=0.0, distribution="constant", duplicate=1.0)
JITTERY_LINK = Link(delay_ms=5.0, least_ms=10.0)
LOSSY_LINK = Link(delay_ms=8.0, loss=0.1, duplicate=0.1, straggle=0.1)
# Each of these clients sends one request. They are used in this order.
ONE_SHOT_CLIENTS = ("ann", "bob", "cleo", "dora", "emil", "finn", "gina", "hans", "ines", "jack", "kira", "lars")
EVENTS_SHOWN = 18  # The evidence for an unanswered request shows this many of the last events.
# Unlike the ONE_SHOT_CLIENTS, these two can send more than one request.
REUSABLE_CLIENT = "client"
ELECTION_CLIENT = "election"


class ScriptedClient(Node):
    """A client whose requests are started by the script."""


class DirectedTrial(ScriptedTrial):
    """The base class for checks whose cases control partitions, crashes and message delivery step by step.

    Attributes:
        protocol_types: The message types that the nodes need to reach a decision. Types that first appear after a
            decision are announcements, and they are delayed because they would hide many mistakes. If there are none,
            no message is delayed.
        replies: The reply that each client has received, in the order of arrival.
        holding: The fault that holds messages in transit.
    """

    poll_interval_s = POLL_INTERVAL_S
    goal_interval_s = POLL_INTERVAL_S
    protocol_types: ClassVar[tuple[str, ...]] = ()

    def start_cluster(self, nodes: int = 3, link: Link = STEADY_LINK, **faults: Any) -> None:
        """Start a new cluster of the learner's nodes, connected by `link`."""
        self.nodes = names_of(nodes)
        self.sent_values: dict[str, Any] = {}  # This maps each client to the value in its request.
        faults |= {"link": link, "client_link": CLIENT_LINK}
        self.play(
            self.nodes,
            POLL_INTERVAL_S,
            clients=dict.fromkeys((*ONE_SHOT_CLIENTS, REUSABLE_CLIENT, ELECTION_CLIENT), ScriptedClient),
            **faults,
        )
        self.replies: dict[str, Any] = {}
        self._arrived: set[int] = set()
        self._needed_types = set(self.protocol_types)
        self.holding = self.world.interfere(
            description="", selects=lambda packet: False, on_arrival=True, affects_clients=True
        )
        self.world.interfere(
            description="",
            selects=self._arrives_as_announcement,
            delays_s=lambda: [ANNOUNCEMENT_DELAY_S],
            on_arrival=True,
            affects_clients=True,
        )

    def select_evidence(self, broken: BrokenInvariant) -> Callable[[Event], bool]:
        return self.is_evidence

    def _arrives_as_announcement(self, packet: Packet) -> bool:
        """Record the arrival of a message that is not held, and return whether it only announces a decision."""
        self._arrived.add(packet.number)
        if not self._needed_types:
            return False
        if not self.replies and packet.type != ANNOUNCEMENT_TYPE:
            self._needed_types.add(packet.type)
        if packet.in_reply_to is not None or packet.type in self._needed_types:
            return False
        is_to_peer = packet.receiver in self.nodes and packet.sender != packet.receiver
        return is_to_peer and (packet.sender, packet.receiver) not in self.world.cuts

    def role(self, packet: Packet) -> str:
        """Return the type by which the cases know a message."""
        return packet.type

    def reboot(self, *names: str) -> None:
        """Crash these nodes and restart them immediately. This cancels any pending `reboot_at_next_save`."""
        self.world.cancel_crashes_at_saves()
        for name in names:
            self.world.reboot(name, downtime_s=0.0)

    def reboot_at_next_save(self, name: str, *, side: str) -> None:
        """Make a node crash and restart at its next save, either "before" or "after" the data reaches its disk."""
        self.world.crash_at_save(name, ("before", "after").index(side), downtime_s=0.0)

    def send_request(self, node: str, wire_type: str, client: str = "", **fields: Any) -> str:
        """Send a request from `client`, or from the next unused one-shot client, and return the client's name."""
        client = client or next(name for name in ONE_SHOT_CLIENTS if name not in self.sent_values)
        self.replies.pop(client, None)
        self.sent_values[client] = next(iter(fields.values()), None)
        self.world.spawn(client, lambda ctx: self._await_reply(ctx, node, letter(wire_type, fields)))
        return client

    async def _await_reply(self, ctx: Any, node: str, request: Message) -> None:
        operation_id = ctx.call(request.wire_type, None, next(iter(request._pack()), None))
        try:
            reply = await ctx.rpc(node, request, CLIENT_TIMEOUT_S)
        except (TimeoutError, RequestFailed):
            ctx.gave_up(operation_id)
        else:
            self.replies[ctx.me] = next(iter(reply._pack()), None)
            # A reply without fields is recorded by its type, because "ok" is more informative than None.
            ctx.returned(operation_id, next(iter(reply._pack()), reply.wire_type))

    def wait_until(
        self, condition: Callable[[], object], timeout_s: float | None = None, interval_s: float | None = None
    ) -> bool:
        """Poll less often as the wait gets longer."""
        started_s = self.world.now_s
        limit_s = self.time_limit_s if timeout_s is None else timeout_s

        def is_over() -> bool:
            # A comparison with a deadline would be rounded differently, which would change the runs of saved seeds.
            return bool(condition()) or self.world.now_s - started_s >= limit_s

        def step() -> None:
            self.wait(max(interval_s or self.poll_interval_s, (self.world.now_s - started_s) / 20))

        self.world.poll(is_over, math.inf, step)
        return bool(condition())

    def run_for(self, duration_s: float) -> None:
        """Run for at least `duration_s` seconds of simulated time."""
        self.wait_until(lambda: False, duration_s)

    def wait_for_replies(self, *clients: str, timeout_s: float) -> bool:
        """Run until all these clients have a reply or `timeout_s` seconds have passed, and return whether they do."""
        return self.wait_until(lambda: self.replies.keys() >= set(clients), timeout_s)

    def isolate(self, *names: str) -> None:
        """Isolate each of these nodes from all others. Without names, heal the network."""
        if names:
            self.world.cut(Partition([[name] for name in names]).cuts(self.nodes))
        else:
            self.world.heal()

    def hold_only(self, *patterns: str) -> None:
        """Hold the messages that match a pattern of the form type:sender:receiver, and release all others.

        "accept:n1:*" matches n1's Accept messages, and "red:n1:*" matches all its messages that contain "red".
        "duplicate:*:n1" matches the duplicates of messages that n1 has already received.
        """

        def matches(packet: Packet) -> bool:
            labels = {"*", self.role(packet), *re.findall(r"'(.*?)'", str(list(packet.fields.values())))}
            if packet.number in self._arrived:
                labels.add("duplicate")
            for pattern in patterns:
                label, sender, receiver = pattern.split(":")
                if label in labels and sender in ("*", packet.sender) and receiver in ("*", packet.receiver):
                    return True
            return False

        if patterns:
            self.world.reached(HOLD_GOAL, False)
        self.holding.selects = matches
        self.world.release(self.holding)

    def release_all(self) -> None:
        """Deliver all held messages, and stop holding new ones."""
        self.hold_only()

    def run_until_held(self, wire_type: str, *, sender: str) -> None:
        """Run until a message of this type from `sender` is held, for at most one second."""

        def is_held() -> bool:
            return any(self.role(packet) == wire_type and packet.sender == sender for packet in self.holding.held)

        self.reach(f"{wire_type} from {sender} is in transit", is_held)

    def is_evidence(self, event: Event) -> bool:
        """Return whether `event` belongs in the evidence: a delivery from another node, or a reply to a client."""
        return event.kind == "return" or (
            event.kind == "deliver" and event.node != event.peer and event.node not in ONE_SHOT_CLIENTS
        )

    def events_leading_to(self, *clients: str) -> Callable[[Event], bool]:
        """Return a filter for the events that led to these clients' replies.

        A request is left out if its response is shown. A duplicate is shown only if it caused a reply to a client.
        """
        trace = self.world.trace
        last_reply = [event for event in trace.of_kind("return") if event.node in clients][-1]
        first_occurrences: dict[str, Event] = {}
        for event in filter(self.is_evidence, trace[: last_reply.index + 1]):
            first_occurrences.setdefault(f"{event.node} {event.peer} {event.label} {event.fields}", event)
        sends = {event.message: event for event in trace.of_kind("send")}
        answered_accepts = {
            sends[event.message].cause for event in first_occurrences.values() if event.label == "accepted"
        }
        shown = {
            event.index
            for event in first_occurrences.values()
            if event.label != "prepare" and event.index not in answered_accepts
        }
        reply_causes = {event.cause for event in sends.values() if event.peer in clients}

        def is_shown(event: Event) -> bool:
            return event.index in shown or (event.index in reply_causes and self.is_evidence(event))

        return is_shown

    def events_while_waiting(self, client: str) -> Callable[[Event], bool]:
        """Return a filter for an unanswered request, the faults that it met, and its node's last messages."""
        trace = self.world.trace
        request = [event for event in trace.of_kind("send") if event.node == client][-1]
        relevant = [
            event
            for event in trace[request.index :]
            if self.is_evidence(event) and request.peer in (event.node, event.peer)
        ]
        faults = trace.of_kind(*FAULTS)
        latest = {event.node: event for event in faults if event.index < request.index}
        in_effect = [event for event in latest.values() if event.kind in ("crash", "pause", "partition")]
        later = [event for event in faults if event.index > request.index]
        shown = {event.index for event in (*in_effect, *later, *relevant[:1], *relevant[-EVENTS_SHOWN:])}
        return lambda event: event.index in shown
