"""Ask the operating system whether a watched cell has reached PostgreSQL without passing the wiretap.

Most of PostgreSQL's clients connect and send in C, where no hook sees them. But Linux lists a connection for a minute
after it has closed, and counts the segments of an open one, whichever library made it. This evidence would mislead for
the other systems, whose nodes connect to each other and whose idle clients send heartbeats.
"""

from __future__ import annotations

import contextlib
import os
import socket
import threading
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from labsupport.observe.child import Child
from labsupport.observe.patching import wrapping
from labsupport.observe.wiretap.lenient import running_servers
from labsupport.processes import platforms
from labsupport.services.lifecycle.base import stop_observers
from labsupport.services.network.packets import count_data_segments
from labsupport.services.network.proxy import proxied_ports
from labsupport.workbench.bypasses import direct_connections

SCHEME = "postgresql"
TITLE = "PostgreSQL"
SAMPLE_INTERVAL_S = 20.0  # A long cell must look before Linux forgets a closed connection.


class PostgresBypasses:
    """The untapped connections to PostgreSQL during one watch. `pids` are the processes that were spawned before it."""

    def __init__(self, pids: Iterable[int]) -> None:
        self._ports = _ports()
        self._older = {each: _segments(each) for each in direct_connections(os.getpid(), self._ports)}
        self._bypassing = {pid for pid in pids if direct_connections(pid, self._ports)}
        # These sets hold pairs of a client's and a server's port.
        self._earlier = self._listed() | self._listed()  # One reading can skip a row while the table changes.
        self._seen: set[tuple[int, int]] = set()
        self._own: set[tuple[int, int]] = set()

    @contextlib.contextmanager
    def observing(self) -> Iterator[None]:
        """Collect the connections that are made during the block."""
        has_ended = threading.Event()

        def sample() -> None:
            while not has_ended.wait(SAMPLE_INTERVAL_S):
                self._seen.update(self._listed())

        with contextlib.ExitStack() as hooks:
            for name in ("connect", "connect_ex"):
                hooks.enter_context(wrapping(socket.socket, name, self._connect))
            stop_observers.append(self._remember_ports)
            hooks.callback(stop_observers.remove, self._remember_ports)
            sampler = threading.Thread(target=sample, name="watch", daemon=True)
            sampler.start()
            hooks.callback(sampler.join)
            hooks.callback(has_ended.set)
            yield
            self._seen.update(self._listed())

    def has_used_older(self, is_named: bool) -> bool:
        """Return whether an earlier cell's connection was used. `is_named` is the guess from the cell's code."""
        if platforms.PORTABLE:
            return is_named
        has_connected = any(server in self._ports for _, server in self._own.copy())
        for connection, before in self._older.items():
            after = _segments(connection)
            # A closed connection has no count. A cell that has connected again may merely have replaced it.
            if after != before and (after is not None or is_named or not has_connected):
                return True
        return False

    def notes(self, children: Iterable[Child], is_silent: bool) -> Iterator[str]:
        """Yield a note if a new connection, or one of these processes, has bypassed the tap."""
        advice = "To see its messages, call psycopg.connect with the server's URL"
        names = [
            child.name
            for child in children
            if child.pid in self._bypassing or (child.running and direct_connections(child.pid, self._ports))
        ]
        if names:
            for name in names:
                yield f"{name}'s connection to {TITLE} is not shown. {advice}, and start the server before the process."
        elif self._seen - self._earlier - self._own:
            yield f"A connection to {TITLE} is not shown. {advice}."
        elif platforms.PORTABLE and self._ports and is_silent:
            yield f"On this system, a connection to {TITLE} can go unnoticed. {advice}."

    def _remember_ports(self, stopping: object = None) -> None:
        """Add the current ports, because a server or a proxy may start and stop within the watch."""
        self._ports.update(_ports())

    def _listed(self) -> set[tuple[int, int]]:
        self._remember_ports()
        ports = set(self._ports)
        if platforms.PORTABLE or not ports:
            return {(each.laddr.port, each.raddr.port) for each in direct_connections(os.getpid(), ports)}
        return set(platforms.connections_to(ports))

    def _connect(self, original: Callable[..., Any], connection: socket.socket, address: Any) -> Any:
        """Remember a connection from Python. The learner's are rerouted, so it is a relay's or a probe's."""
        self._remember_ports()
        try:
            return original(connection, address)
        finally:
            with contextlib.suppress(OSError, LookupError, TypeError):  # The original reports a bad argument.
                if connection.family == socket.AF_INET:
                    self._own.add((connection.getsockname()[1], address[1]))


def _ports() -> set[int]:
    """Return the ports of the running PostgreSQL servers, and those of their proxies."""
    ports = {port for port, server in running_servers().items() if server.scheme == SCHEME}
    return ports | {port for port, (_, behind) in proxied_ports().items() if behind in ports}


def _segments(connection: Any) -> int | None:
    """Return how many segments with data one of the kernel's connections has carried, or None if it has closed."""
    with contextlib.suppress(OSError):
        # With this flag, Python leaves the descriptor's blocking mode alone, even if there is a default timeout.
        kind = socket.SOCK_STREAM | getattr(socket, "SOCK_NONBLOCK", 0)
        borrowed = socket.socket(socket.AF_INET, kind, 0, connection.fd)
        try:
            if borrowed.getsockname() == connection.laddr:
                return count_data_segments(borrowed)
        finally:
            borrowed.detach()
    return None
