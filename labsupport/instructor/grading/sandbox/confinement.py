"""Confine a process without namespaces: combine `landlock` and `host_filter` on the sandbox's list of paths.

This is weaker than namespaces in these ways:

- A known path's size, times and attributes are visible. A launch that `lists_processes` sees every command line.
- Landlock's network rules name ports and not hosts. Code that may use TCP reaches any host, including the servers of
  another answer. From Linux 6.7, it reaches only `landlock.allowed_ports`. TCP buffers can grow to the default size.
- Scratch space, processes and threads are watched ten times a second, and code beyond a limit is killed. A deleted file
  that is hidden on purpose can escape the count.
- Before Linux 6.12, a signal can reach another process of the same user, if its target exits at that moment and the PID
  is reused.

It also refuses some harmless things, and an answer that fails with such a refusal goes to review. Code cannot open UDP
or Unix sockets, share a `multiprocessing` lock with a spawned process, read /proc/self in a process that it has
started, or write to /tmp by that name. Forking and `tempfile` work, but changing a file's mode or times has no effect.
"""

from __future__ import annotations

import functools
import os
import socket
import tempfile
from collections.abc import Sequence

from labsupport.instructor.grading.sandbox import host_filter, isolation, landlock, seccomp
from labsupport.instructor.grading.sandbox.protocol import Launch
from labsupport.processes import linux

# A mount namespace has its own versions of these. The rest of /proc would show other programs' command lines.
HOST_PATHS = ("/etc/passwd", "/proc/cpuinfo", "/proc/meminfo", "/proc/stat")


class Confinement:
    """The restrictions for submitted code, prepared once in the zygote.

    Args:
        abi: The version of Landlock to use.
        visible: The paths that submitted code may read, besides the system's.
    """

    def __init__(self, abi: int, visible: Sequence[str]) -> None:
        self._abi = abi
        self._readable = {*isolation.SYSTEM_PATHS, *HOST_PATHS, *visible}
        self._ports = landlock.port_ruleset() if abi >= landlock.TCP_ABI else None
        machine = linux.ARCHITECTURES[os.uname().machine]
        self._filters = {offline: host_filter.build(machine, abi, offline=offline) for offline in (False, True)}

    def enter(self, request: Launch, init: socket.socket, *, offline: bool) -> None:
        """Confine this process. If its signals need the init process's consent, send their listener to `init`."""
        readable = [*self._readable, "/proc" if request.lists_processes else "/proc/self"]
        landlock.restrict_files(self._abi, readable, [request.directory, *isolation.DEVICE_PATHS])
        if self._ports is not None and not offline:
            landlock.enforce(self._ports)
        asks = self._abi < landlock.SIGNAL_ABI
        listener = seccomp.install(self._filters[offline], listen=asks)
        if asks:
            socket.send_fds(init, [b"."], [listener])
            os.close(listener)
        tempfile.tempdir = request.directory


def usable_abi() -> int:
    """Return the version of Landlock if a process can be confined on this machine, or else 0."""
    abi = landlock.abi()
    return abi if abi and _can_confine(abi) else 0


@functools.cache
def _can_confine(abi: int) -> bool:
    def attempt() -> None:
        landlock.restrict_files(abi, [], [])
        program = host_filter.build(linux.ARCHITECTURES[os.uname().machine], abi, offline=True)
        seccomp.install(program, listen=abi < landlock.SIGNAL_ABI)

    return not isolation.try_in_child(attempt)


def limits(abi: int) -> str:
    """Describe what this version of Landlock enforces, and what it does not."""
    ports = f"ports from {landlock.allowed_ports().start}" if abi >= landlock.TCP_ABI else "all ports"
    return (
        "Landlock protects your files and processes from submitted code. Without namespaces, that code can still test "
        f"whether a path exists, use TCP with any host on {ports} (in lessons with servers), and list processes "
        "(in the Spark exercise)."
    )
