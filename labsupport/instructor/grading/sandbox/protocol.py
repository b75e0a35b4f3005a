"""The messages that a grading process exchanges with its sandboxes and with the *zygote*.

The zygote is the process from which the sandboxes are forked.

The zygote receives its `Settings` on the command line, and sends READY on a Unix socket. For each new sandbox it then
receives one byte, ONLINE or OFFLINE, with one end of a new socket attached. That socket leads to the sandbox's init
process, which first sends a `Started` for itself and then serves three requests:

- A `Launch`, with file descriptors attached. The reply is a `Started`.
- IS_CLEAN. The reply is CLEAN or DIRTY.
- EXCEEDED_MEMORY. The reply is DIRTY if processes were killed for their memory since IS_CLEAN, or else CLEAN.

Closing the socket ends the sandbox. If the byte is PRELOAD, a pipe with the names of modules is attached instead.
"""

from __future__ import annotations

import dataclasses
import json
import struct
from typing import Any

from labsupport.instructor.grading.sandbox.limits import ResourceLimits

READY = b"ready\n"
ONLINE = b"n"  # This requests a sandbox that shares the grading process's loopback interface.
OFFLINE = b"o"  # This requests a sandbox that has no network.
PRELOAD = b"p"  # This makes the zygote import more modules, for the sandboxes that follow.
IS_CLEAN = b"clean?\n"
EXCEEDED_MEMORY = b"memory?\n"
CLEAN = b"clean"
DIRTY = b"dirty"
CREDENTIALS = struct.Struct("iII")  # This is Linux's `struct ucred`: a PID, a user ID and a group ID.


@dataclasses.dataclass(frozen=True)
class Settings:
    """The configuration of the zygote process, which forks the sandboxes, and of each of those sandboxes.

    Attributes:
        modules: The modules to import in advance.
        lessons: The modules that define the lessons. `submissions.reader` needs them to parse submissions.
        isolated: Whether to use namespaces.
        visible: The paths that submitted code may read.
        scratch: The path of the only directory that submitted code may write to.
        mount_point: An empty directory in which to build the sandbox's root directory.
        limits: The resource limits of submitted code.
        uid: The user to run submitted code as, or None to keep the grader's user.
        landlock_abi: The version of Landlock to use instead of namespaces, or 0.
    """

    modules: list[str]
    lessons: list[str]
    isolated: bool
    visible: list[str]
    scratch: str
    mount_point: str
    limits: ResourceLimits
    uid: int | None
    landlock_abi: int = 0

    @classmethod
    def from_json(cls, text: str) -> Settings:
        """Build `Settings` from the JSON text that `encode` produces."""
        fields = json.loads(text)
        return cls(**fields | {"limits": ResourceLimits(**fields["limits"])})


@dataclasses.dataclass(frozen=True)
class Launch:
    """A request to start a process for submitted code.

    The attached descriptors are standard input, standard output, the report pipe, a pipe for the exit status, and then
    one for each entry of `extra_fds`.

    Attributes:
        directory: The working directory, which is created if necessary.
        environment: The complete environment.
        report_fd: The descriptor number that the report pipe gets in the new process.
        extra_fds: The descriptor numbers that the extra descriptors get.
        needs_network: Whether the process may open TCP sockets where the network is the machine's own.
        lists_processes: Whether it may read /proc where that is the machine's own.
    """

    directory: str
    environment: dict[str, str]
    report_fd: int
    extra_fds: list[int]
    needs_network: bool = True
    lists_processes: bool = False


@dataclasses.dataclass(frozen=True)
class Started:
    """The PID of a new process, or the error that prevented its start.

    The PID is valid only inside the sandbox, so a pidfd of the process is attached. Where `pidfd_open` is missing, the
    PID is attached as SCM_CREDENTIALS instead, which the kernel translates into the receiver's PID namespace.
    """

    pid: int = 0
    error: str = ""


def encode(message: Any) -> bytes:
    """Return one of this module's records as a line of JSON."""
    return json.dumps(message, default=vars).encode() + b"\n"
