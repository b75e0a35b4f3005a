"""Hide the differences between Linux and other systems in how processes are started and observed.

Everything here has a Linux side and a portable side. macOS takes the portable side. Setting `LAB_PORTABLE=1` before
Python starts selects it on Linux too, which is how the tests run it.

`reaper` must run without `labsupport`, so it makes the selection itself and has both sides of its own two queries.
"""

from __future__ import annotations

import errno
import os
import sys
from pathlib import Path

from labsupport.processes import reaper

PORTABLE_VARIABLE = reaper.PORTABLE_VARIABLE
PORTABLE = sys.platform != "linux" or not reaper.HAVE_PROC
# This is how worker processes start. On macOS, it is not safe to fork a process that has loaded system frameworks.
START_METHOD = "spawn" if PORTABLE else "fork"


def open_pidfd(pid: int) -> int | None:
    """Return a file descriptor that refers to the process `pid`, or None if this system has no such descriptors.

    Linux has had `pidfd_open` since 5.3, but a container's runtime may lack or forbid it.

    Raises:
        OSError: The call exists but failed, for example because there is no such process.
    """
    if PORTABLE:
        return None
    from labsupport.processes import linux  # The import is deferred because most processes never need ctypes.

    try:
        return linux.libc_call("syscall", linux.SYS_PIDFD_OPEN, pid, 0)
    except OSError as error:
        if error.errno in (errno.ENOSYS, errno.EPERM, errno.EACCES, errno.ENODEV):
            return None
        raise


def pid_namespace() -> str:
    """Return the name of this process's PID namespace, or "" if the system does not report one."""
    try:
        return os.readlink("/proc/self/ns/pid") if reaper.HAVE_PROC else ""
    except OSError:
        return ""


def cpu_wait_s(pid: int) -> float | None:
    """Return how long the process's main thread has waited for a CPU in total, or None if that is not known."""
    if PORTABLE:
        return None
    try:
        return int(Path(f"/proc/{pid}/schedstat").read_bytes().split()[1]) / 1e9
    except (OSError, IndexError):
        return None
