"""Deny the system calls with which submitted code could get around the sandbox's namespaces and limits.

The kernel runs the filter on the number and the arguments of every system call; see seccomp(2). A denied call fails
with ENOSYS, as on a kernel that lacks it, because libraries have fallbacks for that case. No exercise needs these
calls: for example, Python's shared memory uses files in /dev/shm, whose size is limited.

The filter is built here because libseccomp is a C library that an instructor's machine may not have.
"""

from __future__ import annotations

import ctypes
import os
import struct
import sys

from labsupport.instructor.grading.sandbox import bpf
from labsupport.instructor.grading.sandbox.bpf import Label, finish, if_any_bit, if_at_least, if_equal, load
from labsupport.processes import linux

DENIED_SYSCALLS = (
    # These system calls allocate memory outside any process or directory, where the sandbox's memory limit would not
    # count it.
    "memfd_create",
    "memfd_secret",
    "shmget",
    "semget",
    "msgget",
    # vmsplice could bypass the memory limit. If it puts one small part of a 2 MB huge page into a pipe, the kernel
    # keeps all 2 MB allocated.
    "vmsplice",
    # With these calls, submitted code could enter a new user namespace and mount an in-memory file system as large as
    # the machine's memory.
    "unshare",
    "setns",
    "mount",
    # clone3 takes its flags in a struct, which a seccomp filter cannot inspect. When clone3 is denied, glibc falls back
    # to clone, whose flags the filter does check.
    "clone3",
    # These calls use the kernel's keyring, which is shared by all processes of a user. One submission could leave an
    # answer there for the next submission to read.
    "add_key",
    "request_key",
    "keyctl",
    # Operations submitted through io_uring bypass this filter. `userfaultfd` and `bpf` are common routes for kernel
    # exploits.
    "io_uring_setup",
    "userfaultfd",
    "bpf",
)
NAMESPACE_FLAGS = (
    linux.CLONE_NEWNS
    | linux.CLONE_NEWCGROUP
    | linux.CLONE_NEWUTS
    | linux.CLONE_NEWIPC
    | linux.CLONE_NEWUSER
    | linux.CLONE_NEWPID
    | linux.CLONE_NEWNET
)

# The filter's input is a `struct seccomp_data`. These are the offsets of its fields.
NR_OFFSET = 0
ARCH_OFFSET = 4
ARGS_OFFSET = 16
ARG_SIZE = 8


def install_filter() -> None:
    """Apply the filter to this process and its future children, irrevocably. On other platforms, do nothing.

    Raises:
        OSError: The kernel does not accept seccomp filters.
    """
    if sys.platform != "linux" or os.uname().machine not in linux.ARCHITECTURES:
        return
    install(build_filter(linux.ARCHITECTURES[os.uname().machine]))


def install(program: bytes, *, listen: bool = False) -> int:
    """Add an assembled filter to this process. With `listen`, return a descriptor that receives its questions."""
    buffer = ctypes.create_string_buffer(program)
    sock_fprog = struct.pack("HP", len(program) // bpf.SOCK_FILTER.size, ctypes.addressof(buffer))
    # The kernel accepts a filter from an unprivileged process only if set-uid programs can no longer raise privileges.
    linux.libc_call("prctl", linux.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    # Without the second flag, a signal handler could make a call fail with EINTR while the listener decides.
    flags = linux.SECCOMP_FILTER_FLAG_NEW_LISTENER | linux.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV if listen else 0
    return linux.libc_call("syscall", linux.syscall_number("seccomp"), linux.SECCOMP_SET_MODE_FILTER, flags, sock_fprog)


def build_filter(architecture: linux.Architecture) -> bytes:
    """Return the assembled filter for `architecture`."""
    number = architecture.syscalls
    allow = Label("allow")
    deny = Label("deny")
    ignore = Label("ignore")
    on_setsockopt = Label("setsockopt")
    on_socket = Label("socket")
    on_clone = Label("clone")
    on_mmap = Label("mmap")
    return bpf.assemble(
        [
            # Deny the 32-bit and x32 system call interfaces, which offer the same calls under other numbers.
            load(ARCH_OFFSET),
            if_equal(architecture.audit_arch, otherwise=deny),
            load(NR_OFFSET),
            if_at_least(linux.X32_SYSCALL_BIT, then=deny),
            *(if_equal(number[name], then=deny) for name in DENIED_SYSCALLS),
            if_equal(number["setsockopt"], then=on_setsockopt),
            if_equal(number["socket"], then=on_socket),
            if_equal(number["clone"], then=on_clone),
            if_equal(number["mmap"], then=on_mmap, otherwise=allow),
            # Ignore requests to resize a socket's buffers, because the sandbox's memory limit assumes the default size.
            # The call still reports success, because client libraries treat a failure as fatal.
            on_setsockopt,
            load_argument(1),
            if_equal(linux.SOL_SOCKET, otherwise=allow),
            load_argument(2),
            if_equal(linux.SO_SNDBUF, then=ignore),
            if_equal(linux.SO_RCVBUF, then=ignore, otherwise=allow),
            # Allow only address families below AF_PACKET, which include Unix, Internet and netlink sockets. Some higher
            # families ignore network namespaces, such as AF_VSOCK, which reaches the host of a virtual machine.
            on_socket,
            load_argument(0),
            if_at_least(linux.AF_PACKET, then=deny, otherwise=allow),
            # New threads and processes are allowed, but new namespaces are not.
            on_clone,
            load_argument(0),
            if_any_bit(NAMESPACE_FLAGS, then=deny, otherwise=allow),
            # Deny shared anonymous mappings, because their pages can stay allocated without counting toward any
            # process's memory.
            on_mmap,
            load_argument(3),
            if_any_bit(linux.MAP_ANONYMOUS, otherwise=allow),
            if_any_bit(linux.MAP_SHARED, then=deny, otherwise=allow),
            allow,
            finish(linux.SECCOMP_RET_ALLOW),
            deny,
            finish(linux.SECCOMP_RET_ERRNO | linux.ENOSYS),
            # An error number of 0 makes the call return success without running.
            ignore,
            finish(linux.SECCOMP_RET_ERRNO),
        ]
    )


def load_argument(index: int) -> bpf.Instruction:
    """Return an instruction that loads the low 32 bits of a system call's argument. `index` counts from 0.

    The low bits come first, because both supported architectures are little-endian.
    """
    return load(ARGS_OFFSET + index * ARG_SIZE)
