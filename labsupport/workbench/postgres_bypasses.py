"""Find out whether a watched cell has reached PostgreSQL without passing the wiretap.

Most of PostgreSQL's clients connect and send in C, where no hook sees them. But Linux lists a connection for a minute
after it has closed, and counts the segments of an open one, whichever library made it. This evidence would mislead for
the other systems, whose nodes connect to each other and whose idle clients send heartbeats.

Hooks in psycopg and psycopg2 add the servers that the course has not started, and work on any operating system.
"""

from __future__ import annotations

import contextlib
import os
import socket
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from labsupport.observe.child import Child
from labsupport.observe.late_imports import once_imported
from labsupport.observe.patching import wrapping
from labsupport.observe.wiretap.lenient import running_servers
from labsupport.processes import platforms
from labsupport.services.lifecycle.base import stop_observers
from labsupport.services.network.packets import count_data_segments
from labsupport.services.network.proxy import proxied_ports
from labsupport.workbench.bypasses import direct_connections
from labsupport.workbench.lanes import tapped_ports

SCHEME = "postgresql"
TITLE = "PostgreSQL"
SAMPLE_INTERVAL_S = 20.0  # A long cell must look before Linux forgets a closed connection.
RELEASE_INTERVAL_S = 0.05
ALL_PORTS = range(1, 65536)


class PostgresBypasses:
    """The untapped connections to PostgreSQL during one watch. `pids` are the processes that were spawned before it.

    Attributes:
        can_count: Whether the system counts the segments of the earlier cells' connections.
        has_used_older: Whether one of those was seen to be used.
        has_other_ports: Whether the cell has used a server that is not one of the running services.
    """

    def __init__(self, pids: Iterable[int]) -> None:
        self.can_count = True
        self.has_used_older = False
        self.has_other_ports = False
        self._has_used_newer = False
        self._ports = _ports()
        self._bypassing = {pid for pid in pids if direct_connections(pid, self._ports)}
        # A duplicate of a socket keeps its count readable after the cell has closed the original descriptor.
        self._older: dict[socket.socket, tuple[int, int]] = {}  # The values are that descriptor and the first count.
        self._older_inodes: set[int | None] = set()
        # These sets hold pairs of a client's and a server's port.
        self._earlier: set[tuple[int, int]] = set()
        self._seen: set[tuple[int, int]] = set()
        self._own: set[tuple[int, int]] = set()

    @contextlib.contextmanager
    def observing(self) -> Iterator[None]:
        """Collect the connections that are made or used during the block."""
        has_ended = threading.Event()

        def sample() -> None:
            listed_at = time.monotonic()
            while not has_ended.wait(RELEASE_INTERVAL_S if self._older else SAMPLE_INTERVAL_S):
                self._release_older(only_closed=True)
                if time.monotonic() - listed_at >= SAMPLE_INTERVAL_S:
                    listed_at = time.monotonic()
                    self._seen.update(self._listed())

        with contextlib.ExitStack() as hooks:
            for name in ("connect", "connect_ex"):
                hooks.enter_context(wrapping(socket.socket, name, self._connect))
            # A server that starts later may reuse a port. Besides, one reading can skip a row while the table changes.
            self._earlier = set(platforms.connections_to(ALL_PORTS)) | self._listed()
            hooks.callback(self._release_older, only_closed=False)
            self._hold_older()
            for library in ("psycopg", "psycopg2"):
                hooks.enter_context(once_imported(library, self._hooking))
            stop_observers.append(self._remember_ports)
            hooks.callback(stop_observers.remove, self._remember_ports)
            sampler = threading.Thread(target=sample, name="watch", daemon=True)
            sampler.start()
            hooks.callback(sampler.join)
            hooks.callback(has_ended.set)
            yield
            self._seen.update(self._listed())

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
        elif self._has_used_newer or self._seen - self._earlier - self._own:
            yield f"A connection to {TITLE} is not shown. {advice}."
        elif self._ports and is_silent and (platforms.PORTABLE or not os.access("/proc/net/tcp", os.R_OK)):
            yield f"On this system, a connection to {TITLE} can go unnoticed. {advice}."

    def _hold_older(self) -> None:
        for connection in direct_connections(os.getpid(), self._ports):
            self._older_inodes.add(_inode(connection.fd))
            # With this flag, Python leaves the descriptor's blocking mode alone, even if there is a default timeout.
            kind = socket.SOCK_STREAM | getattr(socket, "SOCK_NONBLOCK", 0)
            if platforms.PORTABLE:
                self.can_count = False
                continue
            with contextlib.suppress(OSError), contextlib.ExitStack() as closing:  # It may just have closed.
                held = closing.enter_context(socket.fromfd(connection.fd, socket.AF_INET, kind))
                # libpq enables keepalives. A probe that happens to be under way does not.
                is_client = held.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
                if is_client and held.getsockname() == connection.laddr and (count := count_data_segments(held)):
                    self._older[held] = (connection.fd, count)
                    closing.pop_all()
                else:
                    self.can_count = False

    def _release_older(self, only_closed: bool) -> None:
        for held, (descriptor, before) in self._older.copy().items():
            is_closed = _inode(descriptor) != _inode(held.fileno())
            if is_closed or not only_closed:
                if count_data_segments(held) > before + is_closed:  # Closing sends `Terminate`.
                    self.has_used_older = True
                del self._older[held]
                held.close()

    @contextlib.contextmanager
    def _hooking(self, library: Any) -> Iterator[None]:
        """Notice each operation of psycopg, or each new connection of psycopg2."""

        def wait(original: Callable[..., Any], connection: Any, *arguments: Any, **options: Any) -> Any:
            with contextlib.suppress(library.Error, ValueError):  # The original reports a closed connection.
                self._notice(connection)
            return original(connection, *arguments, **options)

        def connect(original: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
            connection = original(*arguments, **options)
            with contextlib.suppress(AttributeError):  # A `connection_factory` may return anything.
                self._notice(connection)
            return connection

        with contextlib.ExitStack() as hooks:
            for name in ("Connection", "AsyncConnection"):
                if hasattr(owner := getattr(library, name, None), "wait"):
                    hooks.enter_context(wrapping(owner, "wait", wait))
            if hasattr(library, "_connect"):
                hooks.enter_context(wrapping(library, "_connect", connect))
            yield

    def _notice(self, connection: Any) -> None:
        self._remember_ports()
        if connection.info.port not in self._ports:
            if connection.info.port not in tapped_ports:
                self.has_other_ports = True
        elif _inode(connection.fileno()) in self._older_inodes:
            self.has_used_older = True
        else:
            self._has_used_newer = True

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


def _inode(descriptor: int) -> int | None:
    """Return the identity of the socket behind a descriptor, or None if that has been closed."""
    try:
        return os.fstat(descriptor).st_ino
    except OSError:
        return None
