"""Keep the latest message between each two parts of a running system, in constant memory.

The messages come from the kernel's wiretap and from both ends of gRPC calls. A part is known by its name if it is a
client, and by its port if it is a server.
"""

from __future__ import annotations

import contextlib
import socket
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from labsupport.observe.kernel_tap import kernel_tap
from labsupport.observe.rerouting import Router, rerouting
from labsupport.observe.wiretap import WireEvent
from labsupport.observe.wiretap.lenient import running_servers
from labsupport.services.network.proxy import proxied_ports

MAX_OPEN_CALLS = 500
CLOSINGS = ("channel.close", "connection.close")
HOUSEKEEPING = (
    "basic.cancel",
    "basic.consume",
    "basic.qos",
    "confirm.select",
    "exchange.declare",
    "queue.declare",
    *CLOSINGS,
)

Direction = tuple[str, str]  # The names of a sender and a receiver.


class Sighting(NamedTuple):
    """A message, and when it was observed."""

    at: float
    text: str
    is_reply: bool


class Traffic(Router):
    """Observes messages until it is closed.

    Attributes:
        servers: The name of the part behind each port. The owner fills this, except for the ports of gRPC servers.
        latest: The latest message in each direction, or None if the two parts have only connected.
    """

    def __init__(self) -> None:
        self.servers: dict[int, str] = {}
        self.latest: dict[Direction, Sighting | None] = {}
        # A context variable would pass into the tap's tasks, and reroute the tap's own connections.
        self._thread = threading.local()
        self._calls: dict[str, Direction] = {}
        self._lock = threading.Lock()
        self._tap = kernel_tap()
        self._hooks = contextlib.ExitStack()

    def start(self) -> None:
        """Note the connections that are open already, and begin to observe."""
        for who, port in self._tap.connections():
            self.latest.setdefault((who, self.servers.get(port, "")), None)
        self._tap.observers.append(self._see_message)
        self._hooks.callback(self._tap.observers.remove, self._see_message)
        self._hooks.enter_context(rerouting(self, (), {}))
        if "grpc" in sys.modules:
            from labsupport.observe.rpc.client import reporting_clients

            self._hooks.enter_context(reporting_clients(lambda step: self.see_call(self._client, step)))

    def close(self) -> None:
        self._hooks.close()

    @contextlib.contextmanager
    def acting_as(self, name: str) -> Iterator[None]:
        """Attribute this thread's new connections and its gRPC calls to the part `name`."""
        self._thread.client = name
        try:
            yield
        finally:
            del self._thread.client

    @property
    def _client(self) -> str:
        return getattr(self._thread, "client", "")

    def port_for(self, connection: socket.socket, port: int) -> int:
        name = self._client
        if not name or self._tap.closed:
            return port
        _, server_port = proxied_ports().get(port, (None, port))
        server = running_servers().get(server_port)
        return port if server is None or server.is_down() else self._tap.routes(name, [server])[port]

    def see(self, sender: str, receiver: str, text: str = "", is_reply: bool = False) -> None:
        """Note that a message is passing now."""
        self.latest[sender, receiver] = Sighting(time.monotonic(), text, is_reply)

    def see_call(self, name: str, step: Any) -> None:
        """Note an `Observation` of a gRPC call, which the part `name` has made."""
        with self._lock:
            if step.step == "listen":
                self.servers[step.port] = name
            elif step.step == "begin" and name and not step.attempt:
                _, behind = proxied_ports().get(step.port, (None, 0))
                self._calls[step.call] = (name, self.servers.get(step.port) or self.servers.get(behind, ""))
                if len(self._calls) > MAX_OPEN_CALLS:
                    del self._calls[next(iter(self._calls))]
            elif step.call in self._calls:
                client, called = self._calls[step.call]
                # A server's own report adds something only if the client has called a proxy in front of it.
                near, far = (called, name) if step.attempt else (client, called)
                if step.step == "request":
                    self.see(near, far, step.text)
                elif step.step == "response":
                    self.see(far, near, step.text, is_reply=True)

    def _see_message(self, event: WireEvent, port: int) -> None:
        server = self.servers.get(port, "")
        self.latest.setdefault((event.who, server), None)
        if not event.is_routine and event.label not in (*HOUSEKEEPING, "close"):
            ends = (event.who, server) if event.sent else (server, event.who)
            self.see(*ends, event.text, is_reply=not event.sent and event.kind != "deliver")
