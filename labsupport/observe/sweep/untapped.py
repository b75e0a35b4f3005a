"""Notice a program's connections that do not lead through the tap.

Samples of its sockets show the lasting ones. A brief one stays in Linux's table for a minute after it has closed, but
without its owner. It counts if nothing else explains it, and if that happens in run after run.
"""

from __future__ import annotations

import collections
import contextlib
import os
from collections.abc import Collection, Iterable, Iterator
from typing import Any

import psutil

from labsupport.observe.sweep.crash_tap import CrashTap
from labsupport.observe.wiretap.lenient import running_servers
from labsupport.processes import platforms

CLEAN_RUNS = 3


class Untapped:
    """The evidence of all runs. `is_alone` says that no other program of the user's can be making connections."""

    def __init__(self, is_alone: bool) -> None:
        self._is_alone = is_alone
        self._runs = 0
        self._sampled = collections.Counter[int]()
        self._unexplained = collections.Counter[int]()
        self._tap: CrashTap | None = None
        self._earlier: set[tuple[int, int]] = set()
        # This process may run a proxy, or a mock of another service.
        self._ports = {*running_servers(), *(each.laddr.port for each in _sockets([os.getpid()]) if not each.raddr)}

    def targets(self) -> list[str]:
        """Return the servers' names, or their ports if they are not the course's."""
        ports = {port for port, count in self._sampled.items() if count > 1}  # One sample can be inconsistent.
        needed = min(self._runs, max(2, self._runs / 3))
        ports |= {port for port, count in self._unexplained.items() if count >= needed}
        servers = running_servers()
        return sorted({servers[port].title if port in servers else f"port {port}" for port in ports})

    def sample(self, pids: Iterable[int], tap_ports: Collection[int]) -> None:
        """Look at the open connections of the program's processes."""
        sockets = _sockets(pids)
        own = {each.laddr.port for each in sockets}
        listening = {each.laddr.port for each in sockets if not each.raddr}
        outgoing = [each for each in sockets if each.status == "ESTABLISHED" and each.laddr.port not in listening]
        self._sampled.update({each.raddr.port for each in outgoing} - own - set(tap_ports))

    def begin(self, tap: CrashTap) -> None:
        """Start to look for brief connections. That is slow, so it stops once a few runs have had none."""
        if self._runs >= CLEAN_RUNS and not self._unexplained:
            return
        self._tap = tap
        self._earlier = set(self._table())

    def end(self) -> None:
        """Count those since `begin`. Call this before any of the user's functions, which may connect too."""
        if self._tap:
            closed = {pair for pair, is_closed in self._table().items() if is_closed} - self._earlier
            own = self._tap.own_ports()
            self._unexplained.update({server for client, server in closed if client not in own})
            self._runs += 1
            self._tap = None

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        """Ignore the connections that are opened during the block."""
        before = set(self._table()) if self._tap else set()
        yield
        if self._tap:
            self._earlier |= set(self._table()) - before

    def _table(self) -> dict[tuple[int, int], bool]:
        return platforms.connections_to(self._ports) if self._is_alone else {}


def _sockets(pids: Iterable[int]) -> list[Any]:
    sockets = []
    for pid in pids:
        with contextlib.suppress(psutil.Error):  # The process has just exited.
            sockets += platforms.sockets_of(psutil.Process(pid), "tcp")
    return sockets
