"""Enforce the limit on the total memory of a sandbox.

Resource limits apply to one process at a time, and an unprivileged grader usually cannot create a memory cgroup. The
sandbox's init process therefore polls /proc. In a PID namespace, that lists only the processes of the sandbox.
"""

from __future__ import annotations

import contextlib
import os
import re
import signal
from collections.abc import Collection

from labsupport.processes.platforms import read_proc

# Unread data in pipes and sockets uses kernel memory that /proc does not report. The estimate of a sandbox's memory
# therefore assumes that every such buffer is full.
BUFFER_MB = 0.25  # One file descriptor can buffer this much with Linux's default buffer sizes.
QUEUE_MB = 2.5  # A Unix datagram socket can queue this much: ten messages of `BUFFER_MB` each.
# This matches the lines of /proc/net/unix for datagram sockets, and for connections that no process has accepted yet.
QUEUEING_SOCKETS = re.compile(r"^\w+: \w+ \w+ \w+ (?:0002|\w+ 02 +0) ", re.MULTILINE)
# These are compiled here, in the zygote, because every sandbox would otherwise compile them again.
RESIDENT_KB = re.compile(r"^(?:RssAnon|VmSwap|VmPTE):\s+(\d+) kB", re.MULTILINE)
PROPORTIONAL_KB = re.compile(r"^(?:Pss|SwapPss|VmPTE):\s+(\d+) kB", re.MULTILINE)
INIT_PID = 1


def enforce(limit_mb: int) -> bool:
    """If the sandbox uses more than `limit_mb` of memory in total, kill all of its processes except the caller.

    Call this only in a PID namespace.

    Returns:
        Whether processes were killed.
    """
    queues = QUEUEING_SOCKETS.findall(_read("net/unix"))
    pids = [int(name) for name in os.listdir("/proc") if name.isdigit()]
    if exceeds(limit_mb - len(queues) * QUEUE_MB, pids):
        # The limit can be exceeded although this sandbox has no process to kill. The total includes socket buffers, and
        # sandboxes that share a network see each other's sockets.
        with contextlib.suppress(ProcessLookupError):
            os.kill(-1, signal.SIGKILL)
            return True
    return False


def exceeds(limit_mb: float, pids: Collection[int]) -> bool:
    """Return whether the processes use more than `limit_mb` together.

    The quick estimate counts a page that forked processes share once for each of them. The exact measurement is slow,
    so it is made only when the estimate is over the limit.
    """
    return _used_mb(pids, exact=False) > limit_mb and _used_mb(pids, exact=True) > limit_mb


def _used_mb(pids: Collection[int], *, exact: bool) -> float:
    """Return the memory of the processes, including their page tables and kernel buffers."""
    used_mb = 0.0
    for pid in pids:
        with contextlib.suppress(OSError):  # The process has exited in the meantime.
            used_mb += _process_mb(pid, exact=exact)
    return used_mb


def _process_mb(pid: int, *, exact: bool) -> float:
    """Return the memory of a process. For the init process, count only its buffers."""
    is_init = pid == INIT_PID
    report = _read(f"{pid}/status")
    fields = RESIDENT_KB
    try:
        descriptors = len(os.listdir(f"/proc/{pid}/fd"))
        if exact and not is_init:
            report += _read(f"{pid}/smaps_rollup")
            fields = PROPORTIONAL_KB
    except PermissionError:
        # A process can hide `fd` and `smaps_rollup` with PR_SET_DUMPABLE. Its `status` file is always readable.
        descriptors = int(re.findall(r"^FDSize:\s+(\d+)", report, re.MULTILINE)[0])
    buffers_mb = descriptors * BUFFER_MB
    if is_init:
        return buffers_mb
    kilobytes = fields.findall(report)
    return buffers_mb + sum(map(int, kilobytes)) / 1024


def _read(name: str) -> str:
    return read_proc(name).decode("utf-8", "replace")
