"""Who sends and receives in a cluster: nodes, clients and services, and the ways between them."""

from __future__ import annotations

import json
import random
from collections.abc import Callable
from typing import Any

from labsupport.cluster.process import NodeProcess
from labsupport.cluster.services import MaelstromService
from labsupport.node.faults import NO_FAULT, Link

read = json.JSONDecoder().decode


def write(body: Any) -> bytes:
    """JSON as it goes over the wire, without its newline."""
    return json.dumps(body, separators=(",", ":")).encode()


class Way:
    """One direction between two ends: its rule, its own stream of random numbers, and what it has carried."""

    __slots__ = ("between_nodes", "direct", "random", "received", "rule", "sent", "source", "target")

    def __init__(self, source: End, target: End, rule: Link, seed: int) -> None:
        self.source, self.target = source, target
        self.between_nodes = not (source.client or target.client)
        self.random = random.Random(f"{seed}/link/{source.name}/{target.name}")
        self.sent = self.received = 0
        self.follow(rule if self.between_nodes else NO_FAULT)

    def follow(self, rule: Link) -> None:
        """Take a rule from now on."""
        self.rule = rule
        self.direct = not (rule.delay_ms or rule.least_ms or rule.loss or rule.duplicate or rule.straggle)


class End:
    """Whoever sends and receives: a node, a client, a service."""

    def __init__(self, name: str, *, client: bool = False) -> None:
        self.name, self.client = name, client
        self.ways: dict[str, Way] = {}
        self.up, self.paused, self.ready = True, False, True
        self.sent = 0  # since the nemesis has last asked who is busy
        self.backlog: list[tuple[Way, tuple]] = []

    def receive(self, line: bytes) -> None:
        """Take a message that has arrived."""

    def lose(self, name: str, error: BaseException) -> None:
        """A node will answer nobody any more, or none will: the name is "" then."""


class ServiceEnd(End):
    """The end of a service, which answers in the router's thread: by `send`."""

    def __init__(self, name: str, seed: int, send: Callable[[End, bytes], None]) -> None:
        super().__init__(name)
        self._send, self._service = send, MaelstromService(name, seed)

    def receive(self, line: bytes) -> None:
        message = read(line.decode())
        client = message.get("src")
        answer = {"src": self.name, "dest": client, "body": self._service.handle(client, message["body"])}
        self._send(self, write(answer))


class NodeEnd(End):
    """A node's end: its process, to which `hand_over` writes, and what outlives that."""

    def __init__(self, name: str, hand_over: Callable[[NodeEnd, bytes], None]) -> None:
        super().__init__(name)
        self.up = self.ready = False
        self.process: NodeProcess  # the present life's or the last one's, from its first start on
        self.log = bytearray()
        self.lives = 0
        self._hand_over = hand_over

    def receive(self, line: bytes) -> None:
        self._hand_over(self, line)
