"""Watch and end a sandbox's processes where no PID namespace sets them apart from the machine's others.

The sandbox's init process becomes a *subreaper*: the kernel makes it the parent of every orphan below it. The sandbox's
processes are then exactly its descendants, even those that have become daemons.
"""

from __future__ import annotations

import collections
import contextlib
import errno
import fcntl
import os
import select
import signal
import struct
from collections.abc import Iterable, Iterator, Mapping

from labsupport.instructor.grading.sandbox.limits import MB, ResourceLimits
from labsupport.processes import linux

# These are `struct seccomp_notif`, of which only the ID and the first argument are needed, and its response.
NOTIFICATION = struct.Struct("Q24xi44x")
RESPONSE = struct.Struct("QqiI")


def adopt_orphans() -> None:
    """Make this process the subreaper of its descendants."""
    linux.libc_call("prctl", linux.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def descendants() -> dict[int, int]:
    """Return the process group of each descendant of this process, by PID."""
    children = collections.defaultdict(list)
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError, ValueError), open(f"/proc/{name}/stat", "rb", buffering=0) as file:
            _, parent, group, _ = file.read(256).rpartition(b")")[2].split(maxsplit=3)
            children[int(parent)].append((int(name), int(group)))
    found = children.pop(os.getpid(), [])
    for pid, _group in found:
        found += children.pop(pid, [])
    return dict(found)


def thread_count(pids: Iterable[int]) -> int:
    """Return how many threads these processes have together, including their main threads."""
    count = 0
    for pid in pids:
        with contextlib.suppress(OSError):  # The process has exited in the meantime.
            count += len(os.listdir(f"/proc/{pid}/task"))
    return count


def kill_descendants() -> None:
    """Send SIGKILL to every descendant. Killing a whole group also reaches processes that are just being forked."""
    found = descendants()
    groups = {group for group in found.values() if group > 1 and group != os.getpgrp()}
    for target in (*(-group for group in groups), *found):
        with contextlib.suppress(ProcessLookupError):
            os.kill(target, signal.SIGKILL)


@contextlib.contextmanager
def inspecting_as(uid: int | None) -> Iterator[None]:
    """Read /proc as the sandbox's user. In a default container, root may not inspect another user's processes."""
    if uid is None:
        yield
        return
    before = {call: linux.libc_call(call, uid) for call in ("setfsgid", "setfsuid")}
    try:
        yield
    finally:
        for call, number in before.items():
            linux.libc_call(call, number)


def deleted_files(pids: Iterable[int]) -> dict[int, int]:
    """Return the number of blocks, by inode, of each deleted file that these processes have open."""
    blocks: dict[int, int] = {}
    for pid in pids:
        with contextlib.suppress(OSError), os.scandir(f"/proc/{pid}/fd") as descriptors:
            for descriptor in descriptors:
                with contextlib.suppress(FileNotFoundError):  # One that was just closed must not hide the others.
                    status = descriptor.stat()
                    if not status.st_nlink:
                        blocks[status.st_ino] = status.st_blocks
    return blocks


def exceeds_scratch_space(directories: Iterable[str], deleted: Mapping[int, int], limits: ResourceLimits) -> bool:
    """Return whether the files in `directories`, together with the `deleted_files`, exceed the limits."""
    blocks = dict(deleted)
    waiting = list(directories)
    names = 0
    while waiting and names <= limits.scratch_files:
        try:
            with os.scandir(waiting.pop()) as entries:
                for entry in entries:
                    names += 1
                    blocks[entry.inode()] = entry.stat(follow_symlinks=False).st_blocks
                    if entry.is_dir(follow_symlinks=False):
                        waiting.append(entry.path)
        except (FileNotFoundError, NotADirectoryError):
            continue
        except OSError:  # A directory that cannot be measured could hold any amount.
            return True
    return names > limits.scratch_files or 512 * sum(blocks.values()) > limits.scratch_mb * MB


def decide_signal(listener: int) -> bool:
    """Let a waiting process send its signal only if the target is in the sandbox; see seccomp_unotify(2).

    The decision and the signal are not atomic: if the target exits in between and another process gets its PID, that
    process receives the signal. Since `landlock.SIGNAL_ABI`, Landlock decides instead, without that race.

    Return False if no process uses `listener` any more.
    """
    poll = select.poll()
    poll.register(listener)
    events = dict(poll.poll(0)).get(listener, 0)
    if not events & select.POLLIN:
        return not events & select.POLLHUP
    with contextlib.suppress(FileNotFoundError, InterruptedError):  # The sender may have been killed meanwhile.
        number, target = NOTIFICATION.unpack(
            fcntl.ioctl(listener, linux.SECCOMP_IOCTL_NOTIF_RECV, bytes(NOTIFICATION.size))
        )
        error = _refusal(target)
        flags = 0 if error else linux.SECCOMP_USER_NOTIF_FLAG_CONTINUE
        fcntl.ioctl(listener, linux.SECCOMP_IOCTL_NOTIF_SEND, RESPONSE.pack(number, 0, -error, flags))
    return True


def _refusal(target: int) -> int:
    """Return 0 if the sandbox may signal `target`, as kill(2) reads it. Other processes appear not to exist."""
    found = descendants()
    is_own_group = target == 0 or (target < -1 and -target != os.getpgrp() and -target in found.values())
    return 0 if target in found or is_own_group else errno.ESRCH
