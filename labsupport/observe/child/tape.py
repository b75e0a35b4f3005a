"""Keep a bounded copy of what a child process has recorded and printed, and of what was done to it."""

from __future__ import annotations

import collections
import contextlib
import time
from collections.abc import Iterator
from typing import NamedTuple

from labsupport.node.case_record import EventKind
from labsupport.observe.child.failures import MALFORMED_REPORT_ERRORS
from labsupport.observe.child.recording import entries
from labsupport.observe.child.recording.entries import Lost

KEPT_BYTES = 1_000_000  # A tape keeps at least this much of the entries' start, and as much of their end.
KEPT_LINES = 400
MAX_LINE_BYTES = 2_000


class Action(NamedTuple):
    """A process's start or exit, or a signal that the check sent to it. `remark` is the reason or the exit status."""

    at: float
    kind: EventKind
    remark: str


class Tape:
    """The unparsed entries of one child process.

    Attributes:
        actions: The process's start, the signals and its exit.
        output: The latest lines of its standard output, each with the time at which it was read. They include what
            libraries in C and other programs have written, which no entry describes.
    """

    def __init__(self) -> None:
        self.actions: list[Action] = []
        self.output: collections.deque[tuple[float, bytes]] = collections.deque(maxlen=KEPT_LINES)
        self.kept_bytes = KEPT_BYTES
        self._data = bytearray()

    def add_action(self, kind: EventKind, remark: str = "") -> None:
        """Note that something is happening to the process now."""
        self.actions.append(Action(time.monotonic(), kind, remark))

    def add_output(self, data: bytes) -> None:
        """Store a chunk of standard output."""
        now = time.monotonic()
        lines = data.split(b"\n")
        if self.output:  # The last line is the unfinished one, and may be empty.
            lines[0] = self.output.pop()[1] + lines[0]
        self.output.extend((now, line[:MAX_LINE_BYTES]) for line in lines[-KEPT_LINES:])

    def add_entries(self, data: bytes) -> None:
        """Store bytes from the pipe of entries."""
        self._data += data
        kept = self.kept_bytes
        if len(self._data) > 3 * kept:
            self._data[kept:-kept] = b"\n" + entries.encode(entries.Gap(time.monotonic(), Lost.MIDDLE))

    def has_ended_before(self, at: float) -> bool:
        """Return whether the process had exited or been killed by this time."""
        return any(action.kind in (EventKind.KILL, EventKind.EXIT) and action.at < at for action in self.actions)

    def entries(self, only: type | None = None) -> Iterator[entries.Entry]:
        """Parse the entries, or only those of one class, and leave out the lines that are malformed."""
        start = f'["{only.__name__}"'.encode() if only else b""
        for line in bytes(self._data).splitlines():
            if line.startswith(start):
                with contextlib.suppress(*MALFORMED_REPORT_ERRORS):
                    yield entries.decode(line)
