"""Provide the Linux constants and system calls that process isolation needs and Python's standard library lacks.

Every constant has the name that it has in the kernel's headers, so that it can be looked up in the manual pages.
"""

from __future__ import annotations

import ctypes
import functools
import os
from typing import NamedTuple

# clone(2) and unshare(2), from linux/sched.h
CLONE_NEWNS = 0x00020000
CLONE_NEWCGROUP = 0x02000000
CLONE_NEWUTS = 0x04000000
CLONE_NEWIPC = 0x08000000
CLONE_NEWUSER = 0x10000000
CLONE_NEWPID = 0x20000000
CLONE_NEWNET = 0x40000000

# mount(2) and umount2(2), from sys/mount.h
MS_RDONLY = 0x1
MS_NOSUID = 0x2
MS_NODEV = 0x4
MS_NOEXEC = 0x8
MS_REMOUNT = 0x20
MS_BIND = 0x1000
MS_REC = 0x4000
MS_PRIVATE = 0x40000
MNT_DETACH = 0x2

# mmap(2), from linux/mman.h
MAP_SHARED = 0x01
MAP_ANONYMOUS = 0x20

# prctl(2), from linux/prctl.h
PR_SET_DUMPABLE = 4
PR_SET_CHILD_SUBREAPER = 36
PR_SET_NO_NEW_PRIVS = 38

# capset(2), from linux/capability.h
LINUX_CAPABILITY_VERSION_3 = 0x20080522

# open(2), fcntl(2) and ioctl(2). The second byte of an ioctl request is its type.
O_WRONLY = 0o1
O_RDWR = 0o2
O_TRUNC = 0o1000
F_SETOWN = 8
F_SETOWN_EX = 15
F_SETLEASE = 1024
FIOSETOWN = 0x8901
SIOCSPGRP = 0x8902
IOC_TYPE_MASK = 0xFF00
IOC_TYPE_TERMINAL = 0x5400
IOC_TYPE_SOCKET = 0x8900

# socket(7) and netdevice(7)
AF_UNIX = 1
AF_INET = 2
AF_INET6 = 10
AF_PACKET = 17
SOCK_STREAM = 1
SOCK_TYPE_MASK = 0xF
IPPROTO_TCP = 6
MSG_FASTOPEN = 0x20000000
SOL_SOCKET = 1
SO_SNDBUF = 7
SO_RCVBUF = 8
SIOCGIFFLAGS = 0x8913
SIOCSIFFLAGS = 0x8914
IFF_UP = 0x1

# seccomp(2), from linux/seccomp.h
SECCOMP_SET_MODE_FILTER = 1
SECCOMP_FILTER_FLAG_NEW_LISTENER = 8
SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV = 32  # Linux 5.19
SECCOMP_IOCTL_NOTIF_RECV = 0xC0502100
SECCOMP_IOCTL_NOTIF_SEND = 0xC0182101
SECCOMP_USER_NOTIF_FLAG_CONTINUE = 1
SECCOMP_RET_USER_NOTIF = 0x7FC00000
SECCOMP_RET_ERRNO = 0x00050000
SECCOMP_RET_ALLOW = 0x7FFF0000
ENOSYS = 38
X32_SYSCALL_BIT = 0x40000000


class Architecture(NamedTuple):
    """A processor architecture: its AUDIT_ARCH value from linux/audit.h, and its system call numbers by name."""

    audit_arch: int
    syscalls: dict[str, int]


# This maps each system call to its numbers on x86_64 (asm/unistd_64.h) and on aarch64 (asm-generic/unistd.h).
# aarch64 lacks the calls that have None.
_SYSCALL_NUMBERS: dict[str, tuple[int, int | None]] = {
    "add_key": (248, 217),
    "bpf": (321, 280),
    "chmod": (90, None),
    "chown": (92, None),
    "clone": (56, 220),
    "clone3": (435, 435),
    "fanotify_init": (300, 262),
    "fchmod": (91, 52),
    "fchmodat": (268, 53),
    "fchown": (93, 55),
    "fchownat": (260, 54),
    "fcntl": (72, 25),
    "fremovexattr": (199, 16),
    "fsetxattr": (190, 7),
    "futimesat": (261, None),
    "inotify_add_watch": (254, 27),
    "io_uring_setup": (425, 425),
    "ioctl": (16, 29),
    "ioprio_set": (251, 30),
    "keyctl": (250, 219),
    "kill": (62, 129),
    "landlock_add_rule": (445, 445),
    "landlock_create_ruleset": (444, 444),
    "landlock_restrict_self": (446, 446),
    "lchown": (94, None),
    "lremovexattr": (198, 15),
    "lsetxattr": (189, 6),
    "memfd_create": (319, 279),
    "memfd_secret": (447, 447),
    "mmap": (9, 222),
    "mount": (165, 40),
    "mq_open": (240, 180),
    "mq_unlink": (241, 181),
    "msgctl": (71, 187),
    "msgget": (68, 186),
    "msgrcv": (70, 188),
    "msgsnd": (69, 189),
    "open": (2, None),
    "openat": (257, 56),
    "openat2": (437, 437),
    "perf_event_open": (298, 241),
    "pidfd_open": (434, 434),
    "pidfd_send_signal": (424, 424),
    "pivot_root": (155, 41),
    "prctl": (157, 167),
    "prlimit64": (302, 261),
    "removexattr": (197, 14),
    "request_key": (249, 218),
    "rt_sigqueueinfo": (129, 138),
    "rt_tgsigqueueinfo": (297, 240),
    "sched_setaffinity": (203, 122),
    "sched_setattr": (314, 274),
    "sched_setparam": (142, 118),
    "sched_setscheduler": (144, 119),
    "seccomp": (317, 277),
    "semctl": (66, 191),
    "semget": (64, 190),
    "semop": (65, 193),
    "semtimedop": (220, 192),
    "sendmmsg": (307, 269),
    "sendmsg": (46, 211),
    "sendto": (44, 206),
    "setns": (308, 268),
    "setpriority": (141, 140),
    "setsockopt": (54, 208),
    "setxattr": (188, 5),
    "shmat": (30, 196),
    "shmctl": (31, 195),
    "shmget": (29, 194),
    "socket": (41, 198),
    "socketpair": (53, 199),
    "syslog": (103, 116),
    "tgkill": (234, 131),
    "tkill": (200, 130),
    "truncate": (76, 45),
    "unshare": (272, 97),
    "userfaultfd": (323, 282),
    "utime": (132, None),
    "utimensat": (280, 88),
    "utimes": (235, None),
    "vmsplice": (278, 75),
}
# The keys are the values of `os.uname().machine`.
ARCHITECTURES = {
    "x86_64": Architecture(0xC000003E, {name: number for name, (number, _) in _SYSCALL_NUMBERS.items()}),
    "aarch64": Architecture(0xC00000B7, {name: number for name, (_, number) in _SYSCALL_NUMBERS.items() if number}),
}
# The two pidfd system calls are recent enough to have the same numbers on every architecture. They are called by number
# because Anaconda's Python has no wrappers for them.
SYS_PIDFD_OPEN = _SYSCALL_NUMBERS["pidfd_open"][0]
SYS_PIDFD_SEND_SIGNAL = _SYSCALL_NUMBERS["pidfd_send_signal"][0]


def syscall_number(name: str) -> int:
    """Return the number of the system call `name` on this machine."""
    return ARCHITECTURES[os.uname().machine].syscalls[name]


@functools.cache
def _libc() -> ctypes.CDLL:
    return ctypes.CDLL(None, use_errno=True)


def libc_call(name: str, *args: object) -> int:
    """Call the C library's function `name` and return its result.

    Raises:
        OSError: The function returned a negative number. The message names the function.
    """
    result = getattr(_libc(), name)(*args)
    if result < 0:
        number = ctypes.get_errno()
        raise OSError(number, f"{name}: {os.strerror(number)}")
    return result
