"""Provide a wiretap for experiments, which must never break the program that it observes.

A check's tap ends a connection that floods it or that it cannot decode. This one stops decoding that connection, and
keeps forwarding its bytes. It stores messages only on request, so it can stay open for as long as a notebook does.
"""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from labsupport.observe.wiretap.events import Caption, WireEvent
from labsupport.observe.wiretap.kafka import KafkaDecoder
from labsupport.observe.wiretap.narrators.narrator import UNDECODED, Transcript
from labsupport.observe.wiretap.tap import DECODERS, MAX_RECEIVED_BYTES, Stop, Wiretap, _TappedStream
from labsupport.services.lifecycle.base import running_services
from labsupport.services.network.discovery.systems import canonical
from labsupport.services.network.proxy import Proxy, proxied_ports
from labsupport.services.network.relay import HOST, Stream, TcpLink

MAX_MESSAGES = 2_000  # This many are stored. A connection that carries more within `FLOOD_WINDOW_S` is a flood.
FLOOD_WINDOW_S = 10.0
MAX_MESSAGE_BYTES = 2_000_000
MESSAGES_PER_TURN = 16  # After this many messages in a row, the other connections get their turn.


class Server(NamedTuple):
    """A node on this machine whose protocol the tap decodes. `name` is "" if it is the only one of its kind."""

    scheme: str
    port: int
    name: str
    title: str

    def is_down(self) -> bool:
        """Return whether the node has been killed."""
        nodes = (node for service in running_services() for node in service._nodes)
        return any(node.port == self.port and node.state == "stopped" for node in nodes)


def running_servers() -> dict[int, Server]:
    """Return the nodes of the running services that can be tapped, by port."""
    return {
        node.port: Server(scheme, node.port, node.name if len(service._nodes) > 1 else "", service.pin.title)
        for service in running_services()
        if (scheme := service.scheme or service.pin.system) in DECODERS
        for node in service._nodes
        if canonical(node.host, node.port)[0] == HOST
    }


class Messages(list[WireEvent]):
    """A list that keeps only its first `limit` messages. `is_cut` tells whether there were more."""

    def __init__(self, limit: int = MAX_MESSAGES) -> None:
        self._limit = limit
        self.is_cut = False

    def append(self, event: WireEvent) -> None:
        if len(self) < self._limit:
            super().append(event)
        else:
            self.is_cut = True

    def extend(self, events: Iterable[WireEvent]) -> None:
        for event in events:
            self.append(event)


class _LenientStream(_TappedStream):
    """A stream in which every shown message is an event, so that a breakpoint can hold any of them."""

    tap: LenientTap
    _is_undecoded = False
    _window_began = 0.0
    _window_count = 0
    _in_a_row = 0
    _collected: list[WireEvent] | None = None

    async def carry(self) -> None:
        self.narrator.is_brief = True
        if isinstance(self.decoder, KafkaDecoder):
            self.decoder.other_taps = self.tap.broker_addresses(self.decoder.who)
        await super().carry()
        if self._is_undecoded:
            await self.send(self.waiting)
            await Stream.carry(self)

    async def send(self, data: bytes) -> None:
        await super().send(data)  # This suspends only if the receiver is slow.
        self._in_a_row = self._in_a_row + 1 if self.waiting else 0
        if self._in_a_row >= MESSAGES_PER_TURN:
            self._in_a_row = 0
            await asyncio.sleep(0)

    def has_recorded(self, size: int) -> bool:
        return self._is_undecoded or super().has_recorded(size)

    def _split(self) -> tuple[int, list[WireEvent]]:
        if time.monotonic() - self._window_began > FLOOD_WINDOW_S:
            self._window_began = time.monotonic()
            self._window_count = 0
        self._window_count += 1
        is_large = len(self.waiting) > MAX_MESSAGE_BYTES or self.offset > MAX_RECEIVED_BYTES
        if self.tap.is_flood(self._window_count) or is_large or self.link in self.tap.undecoded:
            raise OverflowError
        return super()._split()

    def _report(self, error: Exception) -> None:
        self._is_undecoded = True
        reason = "too much data" if isinstance(error, OverflowError) else "a message that could not be decoded"
        peer = self.decoder.server_name or self.narrator.peer
        self.tap.undecoded.setdefault(self.link, f"A connection to {peer} carried {reason}")

    def _captioned(self, message: bytes, events: list[WireEvent]) -> list[WireEvent]:
        self._collected = []
        events = super()._captioned(message, events) + self._collected
        self._collected = None
        return events

    def _show(self, caption: Callable[[], Caption]) -> None:
        if self._collected is None:
            super()._show(caption)
        else:
            self._collected.append(self._for_display(WireEvent(self.decoder.who, "other", self.sent, ""), caption))


def _server_port(stream: _TappedStream) -> int:
    return int(stream.decoder.server.rpartition(":")[2])


class _EagerTranscript(Transcript):
    """Computes each caption at once, and keeps none."""

    def add(self, describe: Callable[..., Caption], *arguments: Any) -> Callable[[], Caption]:
        try:
            caption = describe(*arguments)
        except Exception:  # A program can send any bytes.
            caption = UNDECODED
        return lambda: caption


class LenientTap(Wiretap):
    """A wiretap in front of the running services.

    Attributes:
        shown: Replace this with new `Messages` to store what follows.
        undecoded: For each connection that is no longer decoded, the start of a sentence that says why.
        proxies: The proxies that lead to this tap.
        observers: Functions that get each message and its server's port, in the tap's thread.
    """

    is_full = False
    shown: Messages

    def __init__(self) -> None:
        super().__init__()
        self.events = Messages(0)
        self.shown = Messages(0)
        self.undecoded: dict[TcpLink, str] = {}
        self.proxies: set[Proxy] = set()
        self.observers: list[Callable[[WireEvent, int], None]] = []
        self.is_routine = lambda event, request: False if event.name in ("Basic.Get", "Basic.GetEmpty") else None
        self._stream_class = _LenientStream
        self._transcript = _EagerTranscript()
        self._ports: dict[tuple[str, Server], int] = {}
        self._lock = threading.Lock()

    def is_flood(self, count: int) -> bool:
        """Return whether this many messages within `FLOOD_WINDOW_S` are too many to decode."""
        return count > MAX_MESSAGES

    def routes(self, who: str, servers: Iterable[Server]) -> dict[int, int]:
        """Return the tap's port for each server's port. The messages on those ports belong to the client `who`.

        The port of a `Proxy` to one of the servers gets a replacement too.
        """
        routes = {}
        with self._lock:
            for server in servers:
                if (who, server) not in self._ports:
                    url = self.relay(f"{server.scheme}://{HOST}:{server.port}", who, server.name)
                    self._ports[who, server] = int(url.rpartition(":")[2])
                routes[server.port] = self._ports[who, server]
        for port, (proxy, server_port) in proxied_ports().items():
            if server_port in routes:
                routes[port] = proxy._detour(routes[server_port])
                self.proxies.add(proxy)
        return routes

    def close(self) -> None:
        while self.proxies:
            self.proxies.pop()._end_detours(set(self._ports.values()))
        super().close()

    def server_ports(self) -> dict[int, int]:
        """Return the server's port for each port of the tap."""
        return {port: server.port for (_, server), port in self._ports.copy().items()}

    def connections(self) -> list[tuple[str, int]]:
        """Return the client's name and the server's port for each open connection."""
        streams = [link.there for link in list(self.links)]
        return [(each.decoder.who, _server_port(each)) for each in streams if isinstance(each, _TappedStream)]

    def _record(self, event: WireEvent, stream: _TappedStream | None) -> list[Stop]:
        if stream:
            for observe in self.observers.copy():
                observe(event, _server_port(stream))
        return super()._record(event, stream)

    def broker_addresses(self, who: str) -> dict[str, str]:
        """Return the address at which `who` should reach each of Kafka's brokers."""
        return {
            f"{HOST}:{server.port}": f"{HOST}:{port}"
            for (client, server), port in self._ports.copy().items()
            if client == who and server.scheme == "kafka"
        }

    def show_about(self, event: WireEvent, action: str) -> None:
        """Show nothing. A dropped message is drawn as lost, and there is no check whose actions need explaining."""
