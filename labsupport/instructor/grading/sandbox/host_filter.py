"""Deny the system calls that reach the rest of the machine if there are no namespaces, and that Landlock lets through.

This seccomp filter is added to the one in `seccomp`. A filter sees a call's numbers, but no path or address, so each
rule holds for the process's own files and sockets too.
"""

from __future__ import annotations

import errno

from labsupport.instructor.grading.sandbox import bpf, landlock, seccomp
from labsupport.instructor.grading.sandbox.bpf import (
    Instruction,
    Label,
    finish,
    if_any_bit,
    if_at_least,
    if_equal,
    load,
    mask,
)
from labsupport.instructor.grading.sandbox.seccomp import load_argument
from labsupport.processes import linux

# These change a file's mode, owner, times or attributes. They report success, because copying a file uses them.
IGNORED_SYSCALLS = (
    *("chmod", "fchmod", "fchmodat", "chown", "fchown", "lchown", "fchownat"),
    *("utime", "utimes", "futimesat", "utimensat"),
    *("setxattr", "lsetxattr", "fsetxattr", "removexattr", "lremovexattr", "fremovexattr"),
)
DENIED_SYSCALLS = (
    # These use the shared memory, queues and semaphores of the user's other programs.
    *("shmat", "shmctl", "msgsnd", "msgrcv", "msgctl", "semop", "semtimedop", "semctl", "mq_open", "mq_unlink"),
    # These observe other programs.
    *("inotify_add_watch", "fanotify_init", "perf_event_open", "syslog"),
    # The filter cannot see the target of these, or their flags.
    *("pidfd_send_signal", "openat2", "ioprio_set"),
)
# The first argument of these is a PID, in which 0 means the caller.
ONLY_ON_ITSELF = ("prlimit64", "sched_setaffinity", "sched_setscheduler", "sched_setparam", "sched_setattr")
SIGNAL_SYSCALLS = ("kill", "tkill", "tgkill", "rt_sigqueueinfo", "rt_tgsigqueueinfo")
# This is fchmodat2. Later calls include more ways to change a file, and libraries work on kernels without them.
FIRST_UNKNOWN_SYSCALL = 452

ALLOW = Label("allow")
DENY = Label("deny")
MISSING = Label("missing")
IGNORE = Label("ignore")
NO_SUCH_SOCKET = Label("no such socket")
ASK = Label("ask")


def build(architecture: linux.Architecture, abi: int, *, offline: bool) -> bytes:
    """Return the filter that completes Landlock's version `abi`. With `offline`, it denies TCP sockets too."""
    outcomes = dict.fromkeys(IGNORED_SYSCALLS, IGNORE) | dict.fromkeys(DENIED_SYSCALLS, MISSING)
    rules = _process_rules() | _socket_rules()
    if offline:
        del rules["socket"]
        outcomes["socket"] = NO_SUCH_SOCKET
    if abi < landlock.SIGNAL_ABI:
        outcomes |= dict.fromkeys(SIGNAL_SYSCALLS, ASK)
    if abi < landlock.TRUNCATE_ABI:
        outcomes["truncate"] = DENY
        rules |= {"open": _truncates_only_to_write(1), "openat": _truncates_only_to_write(2)}
    outcomes |= {name: Label(name) for name in rules}
    number = architecture.syscalls
    return bpf.assemble(
        [
            load(seccomp.NR_OFFSET),
            if_at_least(FIRST_UNKNOWN_SYSCALL, then=MISSING),
            *(if_equal(number[name], then=label) for name, label in outcomes.items() if name in number),
            finish(linux.SECCOMP_RET_ALLOW),
            *(step for name, rule in rules.items() for step in _labelled(name, rule)),
            ALLOW,
            finish(linux.SECCOMP_RET_ALLOW),
            DENY,
            finish(linux.SECCOMP_RET_ERRNO | errno.EPERM),
            MISSING,
            finish(linux.SECCOMP_RET_ERRNO | linux.ENOSYS),
            NO_SUCH_SOCKET,
            finish(linux.SECCOMP_RET_ERRNO | errno.EAFNOSUPPORT),
            IGNORE,
            finish(linux.SECCOMP_RET_ERRNO),
            ASK,
            finish(linux.SECCOMP_RET_USER_NOTIF),
        ]
    )


def _labelled(name: str, rule: list[Instruction | Label]) -> list[Instruction | Label]:
    return [Label(name), *rule]


def _process_rules() -> dict[str, list[Instruction | Label]]:
    on_itself: list[Instruction | Label] = [load_argument(0), if_equal(0, then=ALLOW, otherwise=DENY)]
    return dict.fromkeys(ONLY_ON_ITSELF, on_itself) | {
        "setpriority": [load_argument(1), if_equal(0, otherwise=DENY), *on_itself],
        # A process that is not dumpable would hide its open files from `watch`.
        "prctl": [
            load_argument(0),
            if_equal(linux.PR_SET_DUMPABLE, otherwise=ALLOW),
            load_argument(1),
            if_equal(0, then=DENY, otherwise=ALLOW),
        ],
        # A descriptor's owner receives a signal when there is input, and a lease blocks others who open the file.
        "fcntl": [
            load_argument(1),
            if_equal(linux.F_SETOWN, then=DENY),
            if_equal(linux.F_SETOWN_EX, then=DENY),
            if_equal(linux.F_SETLEASE, then=DENY, otherwise=ALLOW),
        ],
        # Allow only the requests for terminals, pipes and sockets. Others can change a file that is open for reading.
        "ioctl": [
            load_argument(1),
            if_equal(linux.FIOSETOWN, then=DENY),
            if_equal(linux.SIOCSPGRP, then=DENY),
            mask(linux.IOC_TYPE_MASK),
            if_equal(linux.IOC_TYPE_TERMINAL, then=ALLOW),
            if_equal(linux.IOC_TYPE_SOCKET, then=ALLOW, otherwise=MISSING),
        ],
    }


def _socket_rules() -> dict[str, list[Instruction | Label]]:
    """Allow TCP, to which Landlock's port rules apply, and pairs of stream sockets, which cannot be redirected."""
    internet = Label("internet")
    is_stream: list[Instruction | Label] = [
        load_argument(1),
        mask(linux.SOCK_TYPE_MASK),
        if_equal(linux.SOCK_STREAM, otherwise=NO_SUCH_SOCKET),
    ]
    # TCP Fast Open connects while it sends, without passing the port rules.
    no_fast_open = if_any_bit(linux.MSG_FASTOPEN, then=DENY, otherwise=ALLOW)
    return {
        "socket": [
            load_argument(0),
            if_equal(linux.AF_INET, then=internet),
            if_equal(linux.AF_INET6, otherwise=NO_SUCH_SOCKET),
            internet,
            *is_stream,
            load_argument(2),
            if_equal(0, then=ALLOW),
            if_equal(linux.IPPROTO_TCP, then=ALLOW, otherwise=NO_SUCH_SOCKET),
        ],
        "socketpair": [*is_stream, load_argument(0), if_equal(linux.AF_UNIX, then=ALLOW, otherwise=NO_SUCH_SOCKET)],
        "sendto": [load_argument(3), no_fast_open],
        "sendmsg": [load_argument(2), no_fast_open],
        "sendmmsg": [load_argument(3), no_fast_open],
    }


def _truncates_only_to_write(flags_index: int) -> list[Instruction | Label]:
    return [
        load_argument(flags_index),
        if_any_bit(linux.O_TRUNC, otherwise=ALLOW),
        mask(linux.O_WRONLY | linux.O_RDWR),
        if_equal(linux.O_WRONLY, then=ALLOW),
        if_equal(linux.O_RDWR, then=ALLOW, otherwise=DENY),
    ]
