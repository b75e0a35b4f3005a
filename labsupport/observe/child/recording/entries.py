"""Define the entries that a child process records, and their encoding as one JSON list per line."""

from __future__ import annotations

import enum
import json
from typing import Any, NamedTuple, get_type_hints

MAX_TEXT_LENGTH = 1_000
MAX_SOURCE_LINES = 300


class Detail(enum.IntEnum):
    """How much a child process records."""

    NOTHING = 0
    OUTPUT = 1  # Only output and exceptions are recorded.
    LINES = 2


class Defined(NamedTuple):
    """The source of a function. Later entries refer to it by the number `function`."""

    function: int
    name: str
    file: str
    first: int
    lines: list


class Ran(NamedTuple):
    """A line is about to run. If `line` is 0, the call has ended instead.

    Attributes:
        at, function, line, call: The time on the monotonic clock, and the place. Later entries begin the same way.
        changes: The variables that have changed since the call's previous entry. None stands for a deleted variable.
        skipped: The number of lines that ran in between, but were not recorded.
        returned: The tree of the value with which the call returned to a library or to the check, if it did.
    """

    at: float
    function: int
    line: int
    call: int
    changes: dict
    skipped: int
    returned: list


class Wrote(NamedTuple):
    """The process has produced output. `line` is 0 if it did not come from the learner's code.

    Attributes:
        verb: A phrase such as "prints", or "" for output that another entry already describes.
        is_on_stream: Whether the text also went to standard output or standard error.
    """

    at: float
    function: int
    line: int
    call: int
    verb: str
    text: str
    is_on_stream: bool


class Threw(NamedTuple):
    """An exception was raised, has left the learner's code, or has come back into it.

    All entries of one exception have the same `number`. `nature` is the value of a `Nature`.
    """

    at: float
    function: int
    line: int
    call: int
    number: int
    kind: str
    message: str
    has_escaped: bool
    nature: int


class Sent(NamedTuple):
    """The process is about to send the bytes from `start` up to `end` of the connection between two ports."""

    at: float
    function: int
    line: int
    call: int
    own_port: int
    other_port: int
    start: int
    end: int


class Lost(enum.IntEnum):
    """What a record lacks."""

    LINES = 0
    EXCEPTIONS = 1
    MIDDLE = 2


class Gap(NamedTuple):
    """The record is incomplete from here on. `lost` is the value of a `Lost`."""

    at: float
    lost: int


Entry = Defined | Ran | Wrote | Threw | Sent | Gap
KINDS: dict[str, Any] = {kind.__name__: kind for kind in (Defined, Ran, Wrote, Threw, Sent, Gap)}
_TYPES = {name: [hint.__name__ for hint in get_type_hints(kind).values()] for name, kind in KINDS.items()}
_encode = json.JSONEncoder(separators=(",", ":")).encode


def encode(entry: Entry) -> bytes:
    """Return an entry as one line."""
    return _encode([type(entry).__name__, *entry]).encode() + b"\n"


def decode(line: bytes) -> Entry:
    """Parse one line. The learner's code can write anything, so catch `failures.MALFORMED_REPORT_ERRORS`."""
    name, *fields = json.loads(line)
    if [type(field).__name__ for field in fields] != _TYPES[name]:
        raise TypeError("an entry has fields of the wrong types")
    if any(isinstance(field, int | float) and not abs(field) < 2**64 for field in fields):
        raise ValueError("an entry has a number that is out of range")
    return KINDS[name](*fields)
