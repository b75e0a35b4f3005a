"""Support fork servers, which are processes that import modules once and then fork a child on each request.

`ForkedProcess` is the requester's handle for such a child, and the functions are for the server.

The forked process is a child of the server, not of the requester. The server therefore reaps it, and reports its exit
status through a pipe.
"""

from __future__ import annotations

import contextlib
import os
import select
import signal
import threading

from labsupport.processes import orphans
from labsupport.processes.owned import OwnedProcess

POLL_INTERVAL_S = 0.2  # `wait` tests this often whether another thread has already read the exit status.
# A fork server's own descriptors are below this number, because it passes them to `select`.
FD_SETSIZE = 1024
MOST_FDS = 64


class ForkedProcess:
    """A handle for a process that a fork server has started. It imitates `subprocess.Popen`.

    It has only the methods and attributes that `labsupport.observe.child.Child` uses.
    """

    send_signal = OwnedProcess.send_signal

    def __init__(self, pid: int, stdin: int, stdout: int, status: int) -> None:
        self.pid = pid
        self.returncode: int | None = None
        self.stdin, self.stdout = os.fdopen(stdin, "wb", buffering=0), os.fdopen(stdout, "rb", buffering=0)
        self._status = status
        self._lock = threading.Lock()
        orphans.adopt(pid)

    def wait(self) -> int:
        """Wait for the process to end, and return its exit status. A negative status means that a signal killed it."""
        while (status := self.poll(POLL_INTERVAL_S)) is None:
            pass
        return status

    def poll(self, seconds: float = 0) -> int | None:
        """Wait up to `seconds` for the process to end. Return its exit status, or None if it is still running."""
        with contextlib.suppress(OSError):  # Another thread may have just read the status and closed the pipe.
            if self.returncode is None and select.select([self._status], [], [], seconds)[0]:
                with self._lock:
                    if self.returncode is None:
                        told = os.read(self._status, 16)
                        self.returncode = int(told) if told.lstrip(b"-").isdigit() else -signal.SIGKILL
                        os.close(self._status)
                        orphans.release(self.pid)
        return self.returncode


def reap(statuses: dict[int, int]) -> bool:
    """Collect the child processes that have exited, and return True if no children remain.

    `statuses` maps each child's PID to a pipe, to which its exit status is written.
    """
    while True:
        try:
            pid, status = os.waitpid(-1, os.WNOHANG)
        except ChildProcessError:
            return True
        if pid == 0:
            return False
        if pid in statuses:
            told = statuses.pop(pid)
            with contextlib.suppress(OSError):
                os.write(told, str(os.waitstatus_to_exitcode(status)).encode())
            os.close(told)


def place_descriptors(wanted: dict[int, int]) -> None:
    """Renumber this process's file descriptors. `wanted` maps each new number to the old one.

    All others are closed, except for the standard streams. Only the lowest free numbers are used on the way, so this
    works under any limit on open files that permits the wanted numbers and a copy of each.
    """
    _close_all_except(set(wanted.values()))
    copies = {}
    for number, fd in wanted.items():
        copy = os.dup(fd)
        while copy in wanted:  # This copy would be overwritten. It stays open, so the next one gets another number.
            copy = os.dup(fd)
        copies[number] = copy
    for number, copy in copies.items():
        os.dup2(copy, number)
    for fd in {*copies.values(), *(old for old in wanted.values() if old > 2)} - wanted.keys():
        os.close(fd)


def _close_all_except(kept: set[int]) -> None:
    first = 3
    for fd in sorted(fd for fd in kept if fd > 2):
        os.closerange(first, fd)
        first = fd + 1
    os.closerange(first, max(FD_SETSIZE, first + MOST_FDS))
