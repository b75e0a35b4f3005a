"""Give a process and its descendants a network of their own, which has only a loopback interface.

All users of a machine share 127.0.0.1, so a server without authentication accepts every one of them. A process in a
new network namespace has another 127.0.0.1, which nothing outside can reach. It cannot reach the outside either, except
through Unix sockets in the file system. See network_namespaces(7).

Creating a network namespace requires CAP_SYS_ADMIN. A user other than root gets it by entering a user namespace, with
the same user ID, and loses it again at the next exec. Some distributions and containers forbid that.

``python -m labsupport.processes.private_network COMMAND...`` replaces itself with the command, in a private network.
"""

from __future__ import annotations

import fcntl
import os
import signal
import socket
import struct
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from labsupport.errors import SetupError
from labsupport.processes import linux

MARKER = "LAB_PRIVATE_NETWORK"  # This environment variable is set for the commands that `main` runs.
IFREQ = struct.Struct("16sH14x")  # This is the layout of C's `struct ifreq`: an interface's name and flags.
# `main` exits with 125 if it cannot create the private network, and with 127 if it cannot start the command. These are
# the statuses that env(1) and chroot(1) use.
EXIT_REFUSED = 125
EXIT_NOT_FOUND = 127


def unshare(flags: int) -> None:
    """Move this process into new Linux namespaces, of the kinds that `flags` selects.

    A user other than root also enters a new user namespace, and keeps the same user and group IDs in it.
    """
    uid = os.geteuid()
    gid = os.getegid()
    if uid == 0:
        linux.libc_call("unshare", flags)
        return
    linux.libc_call("unshare", flags | linux.CLONE_NEWUSER)
    Path("/proc/self/setgroups").write_text("deny")
    Path("/proc/self/uid_map").write_text(f"{uid} {uid} 1")
    Path("/proc/self/gid_map").write_text(f"{gid} {gid} 1")


def enter() -> None:
    """Enter a new network namespace, and bring its loopback interface up. The process must have only one thread.

    Raises:
        OSError: The kernel refused.
    """
    unshare(linux.CLONE_NEWNET)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as control:
        _, flags = IFREQ.unpack(fcntl.ioctl(control, linux.SIOCGIFFLAGS, IFREQ.pack(b"lo", 0)))
        fcntl.ioctl(control, linux.SIOCSIFFLAGS, IFREQ.pack(b"lo", flags | linux.IFF_UP))


def is_active() -> bool:
    """Return whether this process descends from a command that was started in a private network."""
    return bool(os.environ.get(MARKER))


def wrap(command: Sequence[str]) -> list[str]:
    """Return a command line that runs `command` in a private network, and fails if no such network can be created."""
    return [sys.executable, "-m", "labsupport.processes.private_network", *command]


def require_support() -> None:
    """Verify that this user is allowed to create a private network, by trying it in a child process.

    Raises:
        SetupError: This machine does not allow it.
    """
    trial = subprocess.run(wrap([]), stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if trial.returncode == 0:
        return
    if sys.platform != "linux":
        raise SetupError(
            "Isolation is not available on this machine, so nothing was started.",
            cause="it needs network namespaces, which only Linux has",
            do="run the course without isolation if you are the machine's only user, or else in a virtual machine",
        )
    reason = trial.stderr.strip().rpartition("\n")[2]
    raise SetupError(
        f"Isolation is not available on this machine, so nothing was started. {reason}",
        cause="unprivileged user namespaces are forbidden, as they are by default on Ubuntu 24.04 and in Docker",
        do="ask the administrator to allow them, or to give each learner a container (see docs/hosting.md)",
    )


def main(command: Sequence[str]) -> int:
    """Replace this process with `command`, in a private network. Without a command, only try to create the network."""
    try:
        if sys.platform != "linux":
            raise OSError("only Linux has network namespaces")
        enter()
    except OSError as error:
        print(f"A private network could not be created: {error}.", file=sys.stderr)
        return EXIT_REFUSED
    if not command:
        return 0
    # Restore the default handling of the signals that Python ignores, or the command would ignore them too.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    try:
        os.execvpe(command[0], list(command), {**os.environ, MARKER: "1"})
    except OSError as error:
        print(f"{command[0]} could not be started: {error.strerror}.", file=sys.stderr)
        return EXIT_NOT_FOUND


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
