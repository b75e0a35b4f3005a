"""Collect what the learner's processes have printed and logged in all test cases."""

from __future__ import annotations

import collections
import math
from collections.abc import Iterator, Sequence

from labsupport.node.text import masked, printable
from labsupport.observe.child import Child
from labsupport.observe.child.failures import shortened_output
from labsupport.observe.child.recording.entries import Wrote
from labsupport.observe.child.recording.hooks import LOGS, SILENT
from labsupport.observe.child.tape import Tape
from labsupport.observe.record.scene import Scene

COMPARED_LENGTH = 300  # An entry and the tape's output truncate a long line differently.
EARLIER = "[In earlier test cases:]\n"
FAILING = "[In the failing test case:]\n"


def output_of(children: Sequence[Child], has_passed: bool, failed: Scene | None = None) -> str:
    """Return the output in order of time. If processes of several names wrote it, each line begins with the name.

    Unlike `Child.printed`, this includes the learner's log messages of every level. After a pass, it omits those of
    libraries, which report the faults that the check has injected. If the last test case of the scene `failed` is not
    the only one with output, a heading sets the earlier output apart.
    """
    omitted = (SILENT, LOGS) if has_passed else (SILENT,)  # The verb of a learner's message also has its level.
    found = [(at, child, line) for child in children if child.tape for at, line in _lines(child.tape, omitted)]
    found.sort(key=lambda one: one[0])
    has_names = len({child.name for _, child, _ in found}) > 1
    began_at = failed.cases[-1][1] if failed and failed.cases else -math.inf
    in_lane = failed.children if failed and failed.children is not None else children
    earlier: list[str] = []
    last: list[str] = []
    for at, child, line in found:
        part = last if at >= began_at and child in in_lane else earlier
        part.append(f"[{child.name}] " * has_names + f"{printable(line)}\n")
    text = shortened_output("".join(last))
    return EARLIER + shortened_output("".join(earlier)) + (text and FAILING + text) if earlier else text


def _lines(tape: Tape, omitted: Sequence[str]) -> Iterator[tuple[float, str]]:
    written = [entry for entry in tape.entries(only=Wrote) if isinstance(entry, Wrote)]
    for entry in written:
        if entry.verb not in omitted:
            level = entry.verb.partition(" ")[2]
            text = f"{level}: {entry.text}" if level else entry.text
            yield from ((entry.at, line) for line in text.split("\n"))
    yield from other_output(tape, written)


def other_output(tape: Tape, written: Sequence[Wrote]) -> Iterator[tuple[float, str]]:
    """Yield the lines of standard output that no entry describes, each with the time at which it was read."""
    lines = (line for entry in written if entry.is_on_stream for line in entry.text.split("\n"))
    described = collections.Counter(line[:COMPARED_LENGTH] for line in lines)
    for at, data in list(tape.output):
        line = masked(data.decode(errors="replace"))
        described[line[:COMPARED_LENGTH]] -= 1
        if described[line[:COMPARED_LENGTH]] < 0 and line.strip():
            yield at, line
