"""Suspend a program at the instant at which it has sent a request.

A program does not wait after a request that gets no reply, so holding that message does not hold the program, and a
signal from the tap would come after its next statements. Linux can signal a process group whenever data reaches a
socket. On loopback, that happens before the sender's `send` returns. So each request suspends the program, which is
resumed once the tap has seen that this is not the crash point.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import signal
import threading

from labsupport.observe.sweep.crash_tap import CrashTap
from labsupport.observe.sweep.waiting import Follower
from labsupport.processes import platforms

F_SETSIG = 10
TICK_S = 0.002
SUSPENDED = {"T"}


class Brake:
    """Create this before the program starts."""

    def __init__(self, tap: CrashTap) -> None:
        self._tap = tap
        self._greeting = tap.stop_at(lambda event: not event.sent)  # The program must not get ahead of the brake.
        self._is_over = threading.Event()
        self._group = 0
        self._is_working = False  # This becomes true once the kernel has suspended the program.

    def until_crash(self, follower: Follower) -> bool:
        """Follow a run to its crash point, and return whether the program is known to have done nothing after it."""
        tap = self._tap
        self._group = follower.life.group
        thread = threading.Thread(target=self._resume_until_crash, daemon=True)
        thread.start()
        try:
            tap.observers.append(lambda event, port: self._set_signals())
            self._greeting.release()
            follower.until_crash()
            follower.linger()  # A broker may discard a request whose connection closes at once.
        finally:
            self._is_over.set()
            thread.join()
            tap.observers.clear()
            tap.call(self._set_signals)
            if not tap.crash:
                self._signal(signal.SIGCONT)
        # A proxy delays the signal, and so does a thread that has to pass it on to the sender.
        pids = follower.life.pids
        is_direct = not tap.proxies and platforms.thread_count(*pids) <= len(pids)
        return self._is_working and is_direct and all(map(self._is_member, pids))

    def _resume_until_crash(self) -> None:
        tap = self._tap
        while not tap.crash and not self._is_over.wait(TICK_S):
            if not platforms.PORTABLE and platforms.thread_states(self._group) == SUSPENDED:
                self._is_working = True
                is_recorded = tap._mark()
                while not is_recorded() and not self._is_over.wait(TICK_S):
                    pass
                if not tap.crash:
                    self._signal(signal.SIGCONT)
        if tap.crash:
            self._signal(signal.SIGSTOP)

    def _set_signals(self) -> None:
        if platforms.PORTABLE:
            return
        for link in list(self._tap.links):
            with contextlib.suppress(OSError, ValueError):  # The connection or the program has just ended.
                connection = link.near.writer.get_extra_info("socket")
                flags = fcntl.fcntl(connection, fcntl.F_GETFL) & ~os.O_ASYNC
                if not self._is_over.is_set():
                    fcntl.fcntl(connection, F_SETSIG, signal.SIGSTOP)
                    fcntl.fcntl(connection, fcntl.F_SETOWN, -self._group)
                    flags |= os.O_ASYNC
                fcntl.fcntl(connection, fcntl.F_SETFL, flags)

    def _signal(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self._group, number)

    def _is_member(self, pid: int) -> bool:
        try:
            return os.getpgid(pid) == self._group
        except ProcessLookupError:
            return False
