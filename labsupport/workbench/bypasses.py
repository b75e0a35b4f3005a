"""Find the connections that bypass the wiretap, and tell which of them a cell has used."""

from __future__ import annotations

import contextlib
import inspect
import os
import socket
from collections.abc import Callable, Collection, Iterable, Iterator
from typing import Any

import psutil

from labsupport.copying.own_modules import nested_code
from labsupport.observe.patching import wrapping
from labsupport.observe.rerouting import NATIVE_CLIENTS
from labsupport.observe.wiretap.lenient import Server, running_servers
from labsupport.processes import platforms
from labsupport.services.network.relay import connecting_ports, relayed_descriptors
from labsupport.workbench.client_names import client_name, members


def bypasses(pid: int) -> dict[int, Server]:
    """Return the server of each connection of a process that bypasses the tap, by the connection's own port."""
    servers = running_servers()
    return {each.laddr.port: servers[each.raddr.port] for each in direct_connections(pid, servers)}


def direct_connections(pid: int, ports: Collection[int]) -> list[Any]:
    """Return psutil's records of a process's open connections to these ports, without those of the relays."""
    if not ports:
        return []
    relayed = relayed_descriptors()
    try:
        connections = platforms.sockets_of(psutil.Process(pid), "tcp4")
    except (psutil.Error, OSError):  # The process has just exited, or a sandbox hides the connections.
        return []
    connecting = connecting_ports() if pid == os.getpid() else set()
    relayed = relayed | relayed_descriptors() if pid == os.getpid() else set()  # A relay may have connected meanwhile.
    return [
        each
        for each in connections
        if each.status == "ESTABLISHED" and each.fd not in relayed and each.raddr.port in set(ports) - connecting
    ]


class OlderConnections:
    """The kernel's connections from before a watched cell, whose code contains `words`."""

    def __init__(self, namespace: dict[str, Any], words: Iterable[str]) -> None:
        self._namespace = namespace
        self._unused = bypasses(os.getpid())
        self._used: set[str] = set()
        # A client that sends in C cannot be caught doing so. It counts as used if the cell names it and keeps it.
        self._named = [
            (word, id(namespace[word]), server.title)
            for server in set(self._unused.values())
            if server.scheme in NATIVE_CLIENTS
            for word in namespace.keys() & words
            if self._leads_to(namespace[word], NATIVE_CLIENTS[server.scheme][0])
        ]

    @contextlib.contextmanager
    def observing(self) -> Iterator[None]:
        """Notice which of the connections carry data during the block."""
        with contextlib.ExitStack() as hooks:
            for name in ("send", "sendall", "sendmsg", "recv", "recv_into") if self._unused else ():
                hooks.enter_context(wrapping(socket.socket, name, self._transfer))
            yield

    def used_servers(self, measured: Collection[str] = ()) -> list[str]:
        """Return the servers that the cell has used on these connections, without guessing for the `measured` ones."""
        kept = {title for word, identity, title in self._named if id(self._namespace.get(word)) == identity}
        return sorted(self._used | kept.difference(measured))

    def _transfer(
        self, original: Callable[..., Any], connection: socket.socket, *arguments: Any, **options: Any
    ) -> Any:
        with contextlib.suppress(OSError):  # The original reports a closed socket.
            port = connection.getsockname()[1] if connection.family == socket.AF_INET else 0
            server = self._unused.pop(port, None)
            if server and client_name(self._namespace):
                self._used.add(server.title)
        return original(connection, *arguments, **options)

    def _leads_to(self, start: object, library: str) -> bool:
        """Return whether a value is a library's object, or reaches one through the notebook's functions and data."""
        waiting = [start]
        seen = set()
        while waiting:
            value = waiting.pop()
            if id(value) in seen:
                continue
            seen.add(id(value))
            # confluent-kafka's classes call their module "cimpl".
            if str(type(value).__module__).replace("cimpl", "confluent_kafka").startswith(library):
                return True
            waiting += members(value).values()
            if inspect.isfunction(value) and value.__globals__ is self._namespace:
                waiting += [self._namespace.get(name) for code in nested_code(value.__code__) for name in code.co_names]
            elif type(value).__module__ == self._namespace.get("__name__"):
                waiting += getattr(value, "__dict__", {}).values()
        return False
