"""Describe network faults in the store's terms: groups, routers and the steps of a protocol.

The checks know nothing about the messages of a learner's protocol. To reach a particular moment in that protocol, they
count its messages (`Tripwire`), and try each count in turn.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Collection, Iterable

from labsupport.lessons.l18_sharded_store.contract import group_of
from labsupport.node.faults import Link
from labsupport.sim.scripted import Interference, Observer, Packet, ScriptedWorld

ADMIN = "admin"  # This client changes the configuration. The trace also lists network faults as its notes.
BROKEN = Link(loss=1.0)
REDELIVERY_GAP_S = 0.0002  # Duplicates are spread out, so that a long series of them does not look like a flood.


@dataclasses.dataclass
class Tripwire:
    """An action that runs just before a particular message is sent.

    Args:
        sites: The groups and routers whose messages to each other are counted. Responses are not counted.
        remaining: The number of messages until the action runs, including the one that triggers it.
        action: The function to call. The rules that it adds apply to the triggering message too.
    """

    sites: Collection[str]
    remaining: int
    action: Callable[[], object]

    def has_fired(self) -> bool:
        """Return whether the action has run."""
        return self.remaining <= 0

    def count(self, sender: str, receiver: str) -> None:
        """Count a message between two nodes, and run the action if it is the awaited one."""
        ends = {group_of(sender), group_of(receiver)}
        if len(ends) == 2 and ends.issubset(self.sites):
            self.remaining -= 1
            if self.remaining == 0:
                self.action()


class Network(Observer):
    """The network of a simulated store.

    Attributes:
        rules: The current faults with their descriptions, oldest first.
        tripwire: The tripwire that counts the messages, if any.
    """

    def __init__(self, world: ScriptedWorld) -> None:
        self.world = world
        self.rules: dict[Interference, str] = {}
        self.tripwire: Tripwire | None = None
        world.observers.append(self)

    def nodes_of(self, sites: Iterable[str]) -> list[str]:
        """Return the nodes that `sites` names. The name of a group stands for its replicas and its agent."""
        wanted = set(sites)
        return [name for name in self.world.hosts if name in wanted or group_of(name) in wanted]

    def announce(self, text: str) -> None:
        """Add a line to the trace."""
        self.world.remark(text, ADMIN)

    def add_rule(self, description: str, pairs: Collection[tuple[str, str]], link: Link | None) -> Interference:
        """Start a fault on the (sender, receiver) `pairs`. If `link` is None, they hold their messages back."""
        rule = self.world.interfere(
            description="",
            selects=lambda packet: (packet.sender, packet.receiver) in pairs,
            link=link,
            affects_clients=True,
        )
        self.rules[rule] = description
        self.announce(f"starts a fault: {description}")
        return rule

    def remove_rule(self, rule: Interference) -> None:
        """End a network fault, and send the messages that it has held back. Do nothing if it has already ended."""
        if rule in self.rules:
            self.announce(f"ends the fault: {self.rules.pop(rule)}")
            self.world.lift(rule)

    def sent_messages(self) -> list[Packet]:
        """Return all messages that the store's nodes have sent to each other, except responses."""
        servers = set(self.world.servers)
        return [
            packet
            for packet in self.world.packets.values()
            if packet.in_reply_to is None and packet.sender in servers and packet.receiver in servers
        ]

    def delivered_messages(self) -> list[Packet]:
        """Return those of the `sent_messages` that have arrived."""
        arrived = {detail[0] for _, event, _, detail in self.world.records if event == "deliver"}
        return [packet for packet in self.sent_messages() if packet.number in arrived]

    def redeliver(self, packets: Iterable[Packet]) -> None:
        """Deliver duplicates of earlier messages in the given order, regardless of current faults."""
        self.announce("delivers delayed duplicates of earlier messages between the nodes")
        self.world.redeliver(what="", packets=packets, gap_s=REDELIVERY_GAP_S)

    def sent(self, packet: Packet) -> None:
        """Count a request for the tripwire."""
        if self.tripwire is not None and packet.in_reply_to is None:
            self.tripwire.count(packet.sender, packet.receiver)
