"""Provide `ProcessTree`, a command together with every process that it starts.

`OwnedProcess` signals one process group, which is enough for the programs that the course knows. An arbitrary command
can leave its group. On Linux, the tree consists of the descendants of a `supervisor`, which no process can leave.
Elsewhere, a process whose parent has exited is recognized by a marker in its environment.
"""

from __future__ import annotations

import contextlib
import io
import json
import os
import secrets
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO, Any, cast

import psutil

from labsupport.processes import orphans, platforms, reaper, supervisor

POLL_INTERVAL_S = 0.01
SIGNAL_TIMEOUT_S = 60.0  # This only ends the wait for a process that cannot be signaled, such as another user's.


class ProcessTree:
    """A running command whose processes all end with this Python process.

    `pid`, `returncode`, `poll`, `wait` and `send_signal` concern the first process, as in `subprocess.Popen`. The other
    methods concern all processes.

    Raises:
        OSError: The command cannot be started.
    """

    def __init__(self, args: Sequence[str], *, cwd: Path, env: Mapping[str, str], output: IO[Any]) -> None:
        self.args = list(args)
        self.returncode: int | None = None
        self._has_ended = False
        self._poll_lock = threading.Lock()  # One thread may inject a fault while another one waits.
        self._marker = secrets.token_hex(8)
        marked = orphans.env(dict(env))
        marked[reaper.MARKER] += f":{self._marker}"
        options = json.dumps({"args": self.args, "cwd": str(cwd), "env": marked, "subreaper": not platforms.PORTABLE})
        # The supervisor has no marker, because a reaper that killed it would let its unmarked descendants escape.
        self._supervisor = subprocess.Popen(
            [sys.executable, "-I", "-S", supervisor.__file__, str(os.getpid())],
            env={name: value for name, value in os.environ.items() if name != reaper.MARKER},
            cwd="/",
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=output,
            start_new_session=True,
        )
        with cast(io.BufferedWriter, self._supervisor.stdin) as requests:
            requests.write(options.encode())
        self._reports = cast("io.BufferedReader[io.FileIO]", self._supervisor.stdout).raw
        reply = self._reports.readline().decode().strip()
        if not reply.isdigit():
            self._reports.close()
            self._supervisor.wait()
            raise OSError(reply or "its supervisor process has exited")
        self.pid = int(reply)
        os.set_blocking(self._reports.fileno(), False)
        orphans.adopt(self.pid)

    def poll(self) -> int | None:
        """Return the exit status of the first process, or None if it is still running."""
        with self._poll_lock:
            if self.returncode is None and (status := self._reports.read(64)) is not None:
                self.returncode = int(status or -signal.SIGKILL)  # A supervisor that was killed reports nothing.
                self._reports.close()
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        """Wait for the first process to exit, and return its status. Raise `TimeoutExpired` after `timeout` seconds."""
        attempts = self._attempts(float("inf") if timeout is None else timeout)
        while (status := self.poll()) is None:
            next(attempts)
        return status

    def send_signal(self, number: int) -> None:
        """Send a signal to the first process, unless it has exited."""
        _signal([member for member in self.members() if member.pid == self.pid], number)

    def members(self) -> list[psutil.Process]:
        """Return the processes of the tree. On Linux, each one precedes its children."""
        if self._has_ended:
            return []
        status = self._supervisor.poll()
        roots = [self._supervisor.pid] if status is None else []
        if platforms.PORTABLE or status:
            roots += reaper.processes_of(self._marker, ())
        found: dict[int, psutil.Process] = {}
        for pid in roots:
            if pid not in found:
                found |= {process.pid: process for process in platforms.with_descendants(pid)}
        found.pop(self._supervisor.pid, None)
        return list(found.values())

    def has_ended(self) -> bool:
        """Return whether all processes have exited."""
        if not self._has_ended and self._supervisor.poll() is not None and not self.members():
            self._has_ended = True
            self.poll()
            orphans.release(self.pid)
        return self._has_ended

    def pause(self) -> None:
        """Suspend all processes with SIGSTOP, and wait until none of them runs."""
        stopped: set[psutil.Process] | None = None
        for _ in self._attempts(SIGNAL_TIMEOUT_S):
            # A process can fork until the signal arrives, so another scan must confirm that none is new.
            members = self.members()
            if set(members) == stopped:
                return
            _signal(members, signal.SIGSTOP)
            states = platforms.thread_states(*(member.pid for member in members))
            stopped = None if states & (platforms.RUNNABLE | platforms.SLEEPING) else set(members)

    def resume(self) -> None:
        """Continue all processes with SIGCONT."""
        _signal(reversed(self.members()), signal.SIGCONT)

    def terminate(self) -> None:
        """Send SIGTERM to all processes, and resume them so that they can handle it."""
        self.pause()
        _signal(self.members(), signal.SIGTERM)
        self.resume()

    def kill(self) -> None:
        """Kill all processes with SIGKILL, and wait until they have exited."""
        for _ in self._attempts(SIGNAL_TIMEOUT_S):
            if self.has_ended():
                return
            # In a crash, no process may react to another's exit, so all are stopped first. Children are killed before
            # their parents, because the kernel resumes a stopped process group that loses its parent.
            members = self.members()
            _signal(members, signal.SIGSTOP)
            _signal(reversed(members), signal.SIGKILL)

    def _attempts(self, timeout_s: float) -> Iterator[None]:
        deadline = time.monotonic() + timeout_s
        while time.monotonic() < deadline:
            yield
            time.sleep(POLL_INTERVAL_S)
        raise subprocess.TimeoutExpired(self.args, timeout_s)


def _signal(processes: Iterable[psutil.Process], number: int) -> None:
    for process in processes:
        with contextlib.suppress(psutil.Error):  # psutil also refuses to signal a PID that has been reused.
            process.send_signal(number)
