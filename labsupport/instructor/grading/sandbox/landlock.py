"""Restrict a process's files, TCP ports and signals with Landlock, which needs no privilege.

A *ruleset* names the kinds of access that it handles, and its rules allow some of them again. A process that enforces a
ruleset passes it on to all its descendants, and cannot trace or read the memory of a process outside them. The kernel
reports an *ABI version*, which says what it can handle; see https://docs.kernel.org/userspace-api/landlock.html.

`host_filter` denies what a version does not handle, and `watch` replaces the rest of a PID namespace.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import stat
import struct
import sys
from collections.abc import Iterable

from labsupport.processes import linux
from labsupport.services.network import ports

OLDEST_ABI = 2  # Linux 5.19. Version 1 forbids moving a file to another directory, which answers may do.
TRUNCATE_ABI = 3  # Linux 6.2
TCP_ABI = 4  # Linux 6.7
SIGNAL_ABI = 6  # Linux 6.12

# These are from linux/landlock.h, without the prefix LANDLOCK_.
CREATE_RULESET_VERSION = 1
RULE_PATH_BENEATH = 1
RULE_NET_PORT = 2
ACCESS_FS_EXECUTE = 1 << 0
ACCESS_FS_WRITE_FILE = 1 << 1
ACCESS_FS_READ_FILE = 1 << 2
ACCESS_FS_READ_DIR = 1 << 3
ACCESS_FS_REFER = 1 << 13
ACCESS_FS_TRUNCATE = 1 << 14
ACCESS_NET_BIND_TCP = 1 << 0
ACCESS_NET_CONNECT_TCP = 1 << 1
SCOPE_SIGNAL = 1 << 1

READ_ACCESS = ACCESS_FS_EXECUTE | ACCESS_FS_READ_FILE | ACCESS_FS_READ_DIR
FILE_ACCESS = ACCESS_FS_EXECUTE | ACCESS_FS_READ_FILE | ACCESS_FS_WRITE_FILE | ACCESS_FS_TRUNCATE
# A check opens proxies and an answer opens servers while it runs, so their ports are not known in advance.
ALLOWED_PORTS = range(ports.LOWEST, 1 << 16)


def abi() -> int:
    """Return this kernel's Landlock ABI version, or 0 if the sandbox cannot use it."""
    if sys.platform != "linux" or os.uname().machine not in linux.ARCHITECTURES:
        return 0
    try:
        version = _call("landlock_create_ruleset", None, 0, CREATE_RULESET_VERSION)
    except OSError:
        return 0
    return version if version >= OLDEST_ABI else 0


def allowed_ports() -> range:
    """Return the ports of the course's servers, and those that this machine assigns for ``bind(0)``."""
    lowest = ALLOWED_PORTS.start
    with contextlib.suppress(OSError), open("/proc/sys/net/ipv4/ip_local_port_range", encoding="ascii") as file:
        lowest = min(lowest, int(file.read().split()[0]))
    return range(lowest, ALLOWED_PORTS.stop)


def restrict_files(version: int, readable: Iterable[str], writable: Iterable[str]) -> None:
    """Limit this process to the given paths and all below them, and its signals to its descendants if possible."""
    newest_right = ACCESS_FS_TRUNCATE if version >= TRUNCATE_ABI else ACCESS_FS_REFER
    all_rights = 2 * newest_right - 1
    ruleset = _ruleset(files=all_rights, scoped=SCOPE_SIGNAL if version >= SIGNAL_ABI else 0)
    for paths, access in ((readable, READ_ACCESS), (writable, all_rights)):
        for path in paths:
            with contextlib.suppress(FileNotFoundError, NotADirectoryError, PermissionError):
                _allow_path(ruleset, path, access)
    enforce(ruleset)


def port_ruleset() -> int:
    """Return a ruleset that allows TCP only on `allowed_ports`. It has a rule for each port, so build it only once."""
    access = ACCESS_NET_BIND_TCP | ACCESS_NET_CONNECT_TCP
    ruleset = _ruleset(files=ACCESS_FS_REFER, network=access)
    _allow_path(ruleset, "/", ACCESS_FS_REFER)  # Every ruleset denies this right unless it has a rule for it.
    syscall = ctypes.CDLL(None, use_errno=True).syscall
    add_rule = linux.syscall_number("landlock_add_rule")
    for port in (0, *allowed_ports()):
        if syscall(add_rule, ruleset, RULE_NET_PORT, struct.pack("QQ", access, port), 0) < 0:
            raise OSError(ctypes.get_errno(), "landlock_add_rule")
    return ruleset


def enforce(ruleset: int) -> None:
    """Apply a ruleset to this process irrevocably, and close it."""
    linux.libc_call("prctl", linux.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    _call("landlock_restrict_self", ruleset, 0)
    os.close(ruleset)


def _ruleset(*, files: int, network: int = 0, scoped: int = 0) -> int:
    attributes = struct.pack("QQQ", files, network, scoped)  # An older kernel accepts unknown fields that are 0.
    return _call("landlock_create_ruleset", attributes, len(attributes), 0)


def _allow_path(ruleset: int, path: str, access: int) -> None:
    fd = os.open(path, os.O_PATH)
    try:
        if not stat.S_ISDIR(os.fstat(fd).st_mode):
            access &= FILE_ACCESS
        _call("landlock_add_rule", ruleset, RULE_PATH_BENEATH, struct.pack("=Qi", access, fd), 0)
    finally:
        os.close(fd)


def _call(name: str, *arguments: object) -> int:
    return linux.libc_call("syscall", linux.syscall_number(name), *arguments)
