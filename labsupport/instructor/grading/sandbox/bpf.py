"""Assemble classic BPF programs, the language of seccomp filters, from instructions and labels.

A program has one register, the accumulator. A conditional jump compares the accumulator with a constant and can only go
forward. The kernel wants each jump as a count of instructions to skip; here a jump names a label instead, and
`assemble` does the counting. See linux/filter.h.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from typing import NamedTuple

# An opcode is the sum of an instruction class, an operation or size, and an addressing mode.
BPF_LD = 0x00
BPF_ALU = 0x04
BPF_JMP = 0x05
BPF_RET = 0x06
BPF_W = 0x00
BPF_ABS = 0x20
BPF_K = 0x00
BPF_AND = 0x50
BPF_JEQ = 0x10
BPF_JGE = 0x30
BPF_JSET = 0x40

SOCK_FILTER = struct.Struct("HBBI")  # The fields are the opcode, the two jump distances and the constant.


class Label(NamedTuple):
    """A name for the position of the instruction that follows."""

    name: str


class Instruction(NamedTuple):
    """One instruction. A jump target of None means the next instruction."""

    opcode: int
    constant: int
    if_true: Label | None = None
    if_false: Label | None = None


def load(offset: int) -> Instruction:
    """Load the 32 bits at `offset` in the filter's input into the accumulator."""
    return Instruction(BPF_LD | BPF_W | BPF_ABS, offset)


def mask(bits: int) -> Instruction:
    """Clear all bits of the accumulator except `bits`."""
    return Instruction(BPF_ALU | BPF_AND | BPF_K, bits)


def if_equal(value: int, *, then: Label | None = None, otherwise: Label | None = None) -> Instruction:
    """Branch on whether the accumulator equals `value`."""
    return Instruction(BPF_JMP | BPF_JEQ | BPF_K, value, then, otherwise)


def if_at_least(value: int, *, then: Label | None = None, otherwise: Label | None = None) -> Instruction:
    """Branch on whether the accumulator is greater than or equal to `value`."""
    return Instruction(BPF_JMP | BPF_JGE | BPF_K, value, then, otherwise)


def if_any_bit(mask: int, *, then: Label | None = None, otherwise: Label | None = None) -> Instruction:
    """Branch on whether the accumulator has any bit of `mask` set."""
    return Instruction(BPF_JMP | BPF_JSET | BPF_K, mask, then, otherwise)


def finish(result: int) -> Instruction:
    """End the program with `result`."""
    return Instruction(BPF_RET | BPF_K, result)


def assemble(program: Sequence[Instruction | Label]) -> bytes:
    """Return `program` as an array of the kernel's `struct sock_filter`.

    Raises:
        ValueError: A label is defined twice, or a jump names a label that does not come after it.
    """
    instructions: list[Instruction] = []
    positions: dict[Label, int] = {}
    for item in program:
        if isinstance(item, Instruction):
            instructions.append(item)
        elif item in positions:
            raise ValueError(f"the label {item.name!r} is defined twice")
        else:
            positions[item] = len(instructions)

    def distance(position: int, target: Label | None) -> int:
        if target is None:
            return 0
        if positions.get(target, -1) <= position:
            raise ValueError(f"instruction {position} jumps to {target.name!r}, which does not come after it")
        return positions[target] - position - 1

    return b"".join(
        SOCK_FILTER.pack(opcode, distance(position, if_true), distance(position, if_false), constant)
        for position, (opcode, constant, if_true, if_false) in enumerate(instructions)
    )
