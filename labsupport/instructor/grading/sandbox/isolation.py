"""Isolate a process with Linux namespaces, a private root directory and no capabilities.

A namespace gives a process and its descendants a private view of one kind of resource. They cannot even name anything
outside it. The `sandbox` module shows which process takes which of these steps:

    own_network       Enter a network namespace that has only a loopback interface.
    enter_root        Enter a mount namespace whose root directory holds only selected paths, read-only. The old root is
                      unmounted after pivot_root(2), so there is nothing to escape to, unlike after chroot(2).
    fork_init         Fork the init process (PID 1) of new PID, mount, IPC and UTS namespaces. Its descendants can see
                      and signal only each other. When it exits, the kernel kills them all, including daemons.
    mount_scratch     Mount an empty, size-limited directory for the sandbox to write to.
    drop_privileges   Give up the user and the capabilities that could undo the steps above.

Creating a namespace requires CAP_SYS_ADMIN. Root has it; any other user gets it by first entering a user namespace,
which some distributions and containers forbid. See namespaces(7) and capabilities(7).

The calls go through ctypes, because Python has unshare(2) only since 3.12 and lacks the others. A refused call raises
an OSError that names it.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import re
import signal
import struct
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

from labsupport.instructor.grading.sandbox.limits import ResourceLimits
from labsupport.processes import linux, private_network
from labsupport.processes.linux import (
    MS_BIND,
    MS_NODEV,
    MS_NOEXEC,
    MS_NOSUID,
    MS_PRIVATE,
    MS_RDONLY,
    MS_REC,
    MS_REMOUNT,
    libc_call,
)

# These devices in /dev are visible in the sandbox. /dev/zero is left out, because a shared mapping of it would allocate
# memory that the sandbox's memory limit does not count.
DEVICES = ("null", "full", "random", "urandom")
SYSTEM_DIRECTORIES = ("/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/nix/store")
# These entries of /etc are visible in the sandbox. The rest of /etc/ssl and /etc/pki holds the machine's private keys.
ETC_ENTRIES = (
    "alternatives",
    "ca-certificates",
    "group",
    "hosts",
    "ld.so.cache",
    "localtime",
    "mime.types",
    "nsswitch.conf",
    *("pki/ca-trust", "pki/java", "pki/tls/cert.pem", "pki/tls/certs", "pki/tls/openssl.cnf"),
    "protocols",
    "services",
    *("ssl/cert.pem", "ssl/certs", "ssl/openssl.cnf"),
    # Debian's Java does not start without its configuration.
    *(path.name for path in Path("/etc").glob("java-*")),
)
SYSTEM_PATHS = (*SYSTEM_DIRECTORIES, *(f"/etc/{name}" for name in ETC_ENTRIES))
DEVICE_PATHS = tuple(f"/dev/{name}" for name in DEVICES)
SHARED_MEMORY_MB = 64
TCP_BUFFER_BYTES = "4096 65536 262144"  # These are the minimum, default and maximum sizes of a TCP buffer; see tcp(7).


def own_network() -> None:
    """Enter a new network namespace, bring its loopback interface up, and limit its TCP buffers."""
    private_network.enter()
    with contextlib.suppress(OSError):  # These settings are read-only in some containers.
        for name in ("tcp_rmem", "tcp_wmem"):
            Path("/proc/sys/net/ipv4", name).write_text(TCP_BUFFER_BYTES)


def enter_root(visible: Sequence[str], scratch: str, mount_point: str, uid: int | None = None) -> list[str]:
    """Switch to a new root directory that holds only the system's programs and the `visible` paths, read-only.

    Args:
        visible: The files and directories to make visible, each at its usual path.
        scratch: The path at which `mount_scratch` will mount the scratch directory.
        mount_point: An empty directory in which to build the new root.
        uid: A user to add to /etc/passwd. Java programs refuse to run as a user without a name.

    Returns:
        The visible paths that lie below `scratch`. Pass them to `mount_scratch`, which would otherwise cover them.
    """
    private_network.unshare(linux.CLONE_NEWNS)
    if os.geteuid() != 0:
        # Forbid nested user namespaces, in which submitted code would have capabilities again.
        with contextlib.suppress(OSError):
            Path("/proc/sys/user/max_user_namespaces").write_text("0")
    _mount("none", "/", flags=MS_REC | MS_PRIVATE)
    os.umask(0o022)  # A separate user must be able to pass through the directories that are created here.
    root = Path(mount_point)
    _mount("root", root, kind="tmpfs", flags=MS_NOSUID | MS_NODEV, options="size=4m,mode=755")
    _bind_system_paths(root)
    passwd = Path("/etc/passwd").read_text()
    if uid is not None:
        passwd += f"answer:x:{uid}:{uid}::{scratch}:/bin/false\n"
    (root / "etc/passwd").write_text(passwd)

    bound: list[str] = []
    for path in sorted(set(visible)):
        is_covered = path.startswith(tuple(f"{parent}/" for parent in [*SYSTEM_DIRECTORIES, *bound]))
        if not is_covered:
            bound.append(path)
            _bind(path, root / _staging_path(path, scratch)[1:])
    for name in (".old", "dev/shm", scratch[1:]):
        (root / name).mkdir(parents=True, exist_ok=True)
    (root / "dev/fd").symlink_to("/proc/self/fd")
    # The zygote mounts no scratch directory, and must still be able to import from the paths below it.
    below_scratch = [path for path in bound if _staging_path(path, scratch) != path]
    for path in below_scratch:
        link = root / path[1:]
        if not os.path.lexists(link):
            link.parent.mkdir(parents=True, exist_ok=True)
            link.symlink_to(_staging_path(path, scratch))

    os.chdir(root)
    libc_call("syscall", linux.syscall_number("pivot_root"), b".", b".old")
    os.chdir("/")
    libc_call("umount2", b"/.old", linux.MNT_DETACH)
    os.rmdir("/.old")
    _make_mounts_read_only()
    return below_scratch


def fork_init(offline: bool = False) -> int:
    """Fork a child that is PID 1 in new PID, mount, IPC and UTS namespaces.

    Like `os.fork`, return 0 in the child, and the child's PID in the parent.

    This calls clone(2) directly, because unshare(2) would need a second fork to enter the PID namespace.

    Args:
        offline: Also give the process a network namespace in which not even the loopback interface is up.
    """
    flags = linux.CLONE_NEWNS | linux.CLONE_NEWPID | linux.CLONE_NEWIPC | linux.CLONE_NEWUTS | signal.SIGCHLD
    if offline:
        flags |= linux.CLONE_NEWNET
    libc = ctypes.PyDLL(None, use_errno=True)  # Unlike CDLL, PyDLL holds the interpreter lock during the call.
    ctypes.pythonapi.PyOS_BeforeFork()
    pid = libc.syscall(linux.syscall_number("clone"), ctypes.c_ulong(flags), None, None, None, None)
    if pid == 0:
        ctypes.pythonapi.PyOS_AfterFork_Child()
        return 0
    ctypes.pythonapi.PyOS_AfterFork_Parent()
    if pid < 0:
        raise OSError(ctypes.get_errno(), f"clone: {os.strerror(ctypes.get_errno())}")
    return pid


def mount_scratch(scratch: str, visible_below: Sequence[str], size_mb: int) -> None:
    """Mount an empty scratch directory and a fresh, read-only /proc, and make the root directory read-only.

    Call this in the process that `fork_init` created, with the paths that `enter_root` returned as `visible_below`.
    """
    _mount("none", "/", flags=MS_REC | MS_PRIVATE)
    for target, limit_mb in ((scratch, size_mb), ("/dev/shm", SHARED_MEMORY_MB)):
        options = f"size={limit_mb}m,nr_inodes={ResourceLimits.scratch_files},mode=1777"
        _mount("scratch", target, kind="tmpfs", flags=MS_NOSUID | MS_NODEV, options=options)
    for path in visible_below:
        _bind(_staging_path(path, scratch), Path(path))  # The new mounts are read-only, like those that they copy.
    _mount("proc", "/proc", kind="proc", flags=MS_RDONLY | MS_NOSUID | MS_NODEV)
    _mount("none", "/", flags=MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV)


def drop_privileges(uid: int | None) -> None:
    """Drop all Linux capabilities irrevocably. If this process is root and `uid` is given, become that user."""
    if os.geteuid() == 0 and uid is not None:
        os.setgroups([])
        os.setresgid(uid, uid, uid)
        os.setresuid(uid, uid, uid)
    if sys.platform == "linux":
        this_process = struct.pack("Ii", linux.LINUX_CAPABILITY_VERSION_3, 0)
        no_capabilities = bytes(24)
        libc_call("capset", this_process, no_capabilities)
        libc_call("prctl", linux.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
        # Undo `forbid_tracing`, so that the process can read its own files in /proc.
        libc_call("prctl", linux.PR_SET_DUMPABLE, 1, 0, 0, 0)


def forbid_tracing() -> None:
    """Prevent other processes of the same user from reading this process's memory or attaching a debugger."""
    libc_call("prctl", linux.PR_SET_DUMPABLE, 0, 0, 0, 0)


def try_in_child(attempt: Callable[[], None], fork: Callable[[], int] = os.fork) -> str:
    """Run `attempt` in a forked process. Return its error message, or an empty string if it succeeded."""
    read_end, write_end = os.pipe()
    pid = fork()
    if pid == 0:
        try:
            attempt()
            os._exit(0)
        except BaseException as error:
            os.write(write_end, str(error).encode()[:500])
        finally:
            os._exit(1)
    os.close(write_end)
    with os.fdopen(read_end, "rb") as stream:
        message = stream.read().decode()
    _, status = os.waitpid(pid, 0)
    if status == 0:
        return ""
    return message or "the test process exited"


def _bind_system_paths(root: Path) -> None:
    """Make the system's programs, settings and harmless devices visible below `root`."""
    for path in [*SYSTEM_PATHS, *DEVICE_PATHS, "/proc"]:
        if os.path.islink(path) and path in SYSTEM_DIRECTORIES:
            (root / path[1:]).symlink_to(os.readlink(path))
        elif os.path.exists(path):
            _bind(os.path.realpath(path), root / path[1:])


def _staging_path(path: str, scratch: str) -> str:
    """Return the path at which `enter_root` bind-mounts `path` in the sandbox.

    This is `path` itself, unless the scratch directory will be mounted over it. In that case it is a temporary
    location.
    """
    return f"/.lab{path}" if path.startswith(f"{scratch}/") else path


def _bind(path: str, target: Path) -> None:
    """Bind-mount `path` and the mounts below it on `target`. A symbolic link to a file is copied as a link instead."""
    target.parent.mkdir(parents=True, exist_ok=True)
    if os.path.isdir(path):
        target.mkdir(exist_ok=True)
    elif os.path.islink(path):
        target.symlink_to(os.readlink(path))
        return
    else:
        target.touch()
    _mount(path, target, flags=MS_BIND | MS_REC)


def _make_mounts_read_only() -> None:
    """Make every mount read-only, except for / and /proc, which `mount_scratch` handles. Devices stay usable.

    A remount affects only one mount, and the recursive mount_setattr(2) needs Linux 5.12.
    """
    # A mount comes before those that it covers, whose paths then lead to a directory that is read-only already.
    for point in sorted(_mount_points()):
        if point == "/" or Path(point).is_relative_to("/proc"):
            continue
        try:
            flags = os.statvfs(point).f_flag
        except (FileNotFoundError, NotADirectoryError, PermissionError):  # Submitted code cannot reach it either.
            continue
        # Keep the mount's nodev and noexec flags, because in a user namespace the kernel refuses to clear them.
        locked = flags & (MS_NODEV | MS_NOEXEC)
        try:
            # A read-only file system needs this too, because the machine may make it writable later.
            _mount("none", point, flags=MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | locked)
        except OSError:
            if not flags & os.ST_RDONLY:
                raise


def _mount_points() -> set[str]:
    """Return the mount points of this mount namespace. The kernel lists whitespace and backslashes as octal escapes."""

    def unescape(match: re.Match[bytes]) -> bytes:
        return bytes([int(match[1], 8)])

    with open("/proc/self/mountinfo", "rb") as mounts:
        return {os.fsdecode(re.sub(rb"\\([0-7]{3})", unescape, line.split(b" ")[4])) for line in mounts}


def _mount(source: str | Path, target: str | Path, *, kind: str = "", flags: int, options: str = "") -> None:
    try:
        libc_call("mount", os.fsencode(source), os.fsencode(target), kind.encode(), flags, options.encode())
    except OSError as error:
        raise OSError(error.errno, f"{error.strerror} ({target})") from None
