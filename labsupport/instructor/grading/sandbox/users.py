"""Choose the user as whom a root grader runs submitted code.

User ID 0 is privileged even without capabilities: it is exempt from RLIMIT_NPROC, may signal root's other processes,
and owns the files in /proc/sys. Submitted code therefore gets a separate user ID.

That user cannot read a course that root installed with `umask 077`, or a Python below /root. The code then runs as root
without capabilities, and the grader warns. Giving the separate user a capability would be worse. CAP_DAC_OVERRIDE opens
the files, FIFOs and sockets of every user below a visible path, such as those of a database in /usr/local.
CAP_DAC_READ_SEARCH opens the same files, and permits open_by_handle_at(2), which reaches files outside a bind mount.

With namespaces or Landlock, code that runs as root still writes files only in the scratch directory, and is killed
beyond the process limit. But it can read root's private files below the visible paths, and with namespaces it can use
root's sockets and FIFOs there. With neither, it has no process limit.
"""

from __future__ import annotations

import functools
import itertools
import json
import os
import stat
import sys
from collections.abc import Iterable
from pathlib import Path

from labsupport.instructor.grading.sandbox import isolation

# Submitted code runs under a user ID from this range, which systemd reserves for short-lived users; see
# https://systemd.io/UIDS-GIDS/.
FIRST_UID = 61_184
USERS = 4_000
# Each zygote (the process that forks sandboxes) gets a separate user ID with the help of this counter. Zygotes must not
# share an ID, because closing a sandbox may kill all processes that run under its user ID.
_zygote_numbers = itertools.count()


def choose(*, isolated: bool) -> int | None:
    """Return a separate user ID for submitted code, or None if it must run as the grader's user.

    Args:
        isolated: Whether the sandbox has namespaces.
    """
    if os.geteuid() != 0 or root_warnings(isolated=isolated):
        return None
    # Adding the PID gives different grading processes different user IDs. The counter does the same for several zygotes
    # of one grading process.
    return FIRST_UID + (os.getpid() + next(_zygote_numbers) * USERS // 8) % USERS


def root_warnings(*, isolated: bool) -> list[str]:
    """Return a warning if submitted code must run with user ID 0, or else an empty list."""
    if os.geteuid() != 0:
        return []
    if refusal := _refusal():
        cause = f"the grader may not switch to another user here ({refusal})"
        remedy = "Grade as an ordinary user."
    elif path := closed_path([__file__, os.__file__, json.__file__, sys.prefix], isolated=isolated):
        cause = f"{path} is closed to other users"
        remedy = "Grade as an ordinary user, or install Python and the course with umask 022, outside /root."
    else:
        return []
    return [f"submitted code runs as root, without capabilities, because {cause}. {remedy}"]


def closed_path(paths: Iterable[str], *, isolated: bool) -> Path | None:
    """Return a file or directory that stops other users from reading one of `paths`, or None.

    Without a private root directory, they must also be allowed through the directories above each path.
    """
    for path in map(Path, paths):
        if not path.stat().st_mode & stat.S_IROTH:
            return path
        for parent in () if isolated else path.parents:
            if not parent.stat().st_mode & stat.S_IXOTH:
                return parent
    return None


@functools.cache
def _refusal() -> str:
    """Return the error with which the kernel refuses the switch to a separate user, or an empty string."""
    return isolation.try_in_child(lambda: isolation.drop_privileges(FIRST_UID))
