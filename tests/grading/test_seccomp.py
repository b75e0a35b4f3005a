"""The seccomp filter's decisions on both architectures, computed by a small BPF interpreter.

The corpus of hostile notebooks tests the filter on the real kernel, but only for this machine's architecture.
"""

import struct

import pytest

from labsupport.instructor.grading.sandbox import bpf, seccomp
from labsupport.processes import linux

ALLOWED = 0x7FFF0000
DENIED = 0x00050000 | 38
IGNORED = 0x00050000
AUDIT_ARCH_I386 = 0x40000003
# By opcode, from linux/filter.h.
COMPARISONS = {0x15: lambda a, k: a == k, 0x35: lambda a, k: a >= k, 0x45: lambda a, k: bool(a & k)}


def run_filter(program, audit_arch, number, arguments=()):
    data = struct.pack("<IIQ6Q", number, audit_arch, 0, *arguments, *[0] * (6 - len(arguments)))
    instructions = list(struct.iter_unpack("HBBI", program))
    accumulator = position = 0
    while True:
        opcode, if_true, if_false, constant = instructions[position]
        position += 1
        if opcode == 0x06:
            return constant
        if opcode == 0x20:
            (accumulator,) = struct.unpack_from("<I", data, constant)
        else:
            position += if_true if COMPARISONS[opcode](accumulator, constant) else if_false


@pytest.fixture(params=linux.ARCHITECTURES)
def architecture(request):
    return linux.ARCHITECTURES[request.param]


@pytest.mark.parametrize(
    ("name", "arguments", "expected"),
    [
        ("mmap", (0, 4096, 3, 0x22), ALLOWED),  # MAP_PRIVATE | MAP_ANONYMOUS
        ("mmap", (0, 4096, 3, 0x01), ALLOWED),  # MAP_SHARED, of a file
        ("mmap", (0, 4096, 3, 0x21), DENIED),  # MAP_SHARED | MAP_ANONYMOUS
        ("mmap", (0, 4096, 3, 0x23), DENIED),  # MAP_SHARED_VALIDATE | MAP_ANONYMOUS
        ("clone", (17,), ALLOWED),  # fork
        ("clone", (0x3D0F00,), ALLOWED),  # pthread_create
        *(("clone", (17 | 1 << bit,), DENIED) for bit in (17, 25, 26, 27, 28, 29, 30)),  # CLONE_NEW...
        *(("socket", (family,), ALLOWED) for family in (1, 2, 10, 16)),  # Unix, IPv4, IPv6, netlink
        *(("socket", (family,), DENIED) for family in (17, 40)),  # packet, vsock
        ("setsockopt", (3, 1, 7), IGNORED),  # SO_SNDBUF
        ("setsockopt", (3, 1, 8), IGNORED),  # SO_RCVBUF
        ("setsockopt", (3, 1, 2), ALLOWED),  # SO_REUSEADDR
        ("setsockopt", (3, 6, 7), ALLOWED),  # TCP_SYNCNT
    ],
)
def test_a_system_call_is_filtered_by_its_arguments(architecture, name, arguments, expected):
    program = seccomp.build_filter(architecture)
    assert run_filter(program, architecture.audit_arch, architecture.syscalls[name], arguments) == expected


def test_exactly_the_listed_calls_are_denied_whatever_their_arguments(architecture):
    program = seccomp.build_filter(architecture)
    denied = {number for number in range(600) if run_filter(program, architecture.audit_arch, number) != ALLOWED}
    assert denied == {architecture.syscalls[name] for name in seccomp.DENIED_SYSCALLS}
    assert len(denied) == 16


def test_calls_through_the_i386_or_x32_abi_are_denied(architecture):
    program = seccomp.build_filter(architecture)
    assert run_filter(program, AUDIT_ARCH_I386, 1) == DENIED
    assert run_filter(program, architecture.audit_arch, 0x40000000 | 1) == DENIED


@pytest.mark.parametrize(
    "program",
    [
        [bpf.if_equal(1, then=bpf.Label("end")), bpf.finish(0)],
        [bpf.Label("end"), bpf.if_equal(1, then=bpf.Label("end"))],
        [bpf.Label("end"), bpf.finish(0), bpf.Label("end"), bpf.finish(1)],
    ],
    ids=["undefined", "backward", "defined twice"],
)
def test_the_assembler_refuses_a_bad_label(program):
    with pytest.raises(ValueError, match="'end'"):
        bpf.assemble(program)
