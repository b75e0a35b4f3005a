"""Represent what happened in one test case on real servers: the messages, the check's actions and the learner's lines.

A record is only for display. `observe.record` assembles it after the verdict has been decided, and `view.run` shows it.
"""

from __future__ import annotations

import dataclasses
import enum
from collections.abc import Mapping
from typing import Any, NamedTuple


class EventKind(str, enum.Enum):
    """The kind of a `CaseEvent`."""

    SEND = "send"  # A process sent a message.
    RECEIVE = "receive"  # A message was sent to a process.
    NOTE = "note"  # The check did something other than start or signal a process.
    LOCAL = "local"  # Something happened to a call inside one process, such as a timeout.
    START = "start"
    KILL = "kill"
    TERMINATE = "terminate"
    PAUSE = "pause"
    RESUME = "resume"
    EXIT = "exit"
    LINE = "line"  # A line of the learner's code began to run.
    RETURN = "return"  # The learner's code returned to a library or to the check.
    OUTPUT = "output"
    EXCEPTION = "exception"
    FOLD = "fold"  # This stands for routine, repeated or omitted events.


MESSAGES = (EventKind.SEND, EventKind.RECEIVE)
ACTIONS = (EventKind.NOTE, EventKind.START, EventKind.KILL, EventKind.TERMINATE, EventKind.PAUSE, EventKind.RESUME)


class Source(NamedTuple):
    """The text of one of the learner's functions. `first` is the number of its first line."""

    name: str
    file: str
    first: int
    lines: tuple[str, ...]


class Place(NamedTuple):
    """A line in one call of a function. `call` tells concurrent calls apart, and is 0 if it is unknown."""

    function: Source
    line: int
    call: int

    @property
    def code(self) -> str:
        """Return the text of the line, or "" if the source is not available."""
        offset = self.line - self.function.first
        return self.function.lines[offset].strip() if 0 <= offset < len(self.function.lines) else ""


class Nature(enum.IntEnum):
    """What an exception says about the code that it left."""

    DELIBERATE = 0  # The check injected it, or it signals a result, as Celery's `Retry` does.
    FAULT = 1  # A library or the network reported an error, which the check may have provoked.
    MISTAKE = 2  # Python itself rejected an operation, or the code raised one of Python's exceptions.


class Raised(NamedTuple):
    """What is known about an exception.

    Attributes:
        kind, message: The name of its class, and its text.
        has_escaped: Whether it left the learner's code.
    """

    kind: str
    message: str
    has_escaped: bool
    nature: Nature


class Timeout(NamedTuple):
    """How long a check waited, and the learner's line that was running when it gave up, if one is known.

    Attributes:
        is_computing, is_sending: Whether the code was still using the processor, or sending messages, at the end.
        unreturned: The name of the function that should have returned by then, or "" if the code may run on.
    """

    waited_s: float
    place: Place | None
    is_computing: bool = False
    is_sending: bool = False
    unreturned: str = ""


@dataclasses.dataclass(eq=False)
class CaseEvent:
    """One event of a test case.

    Attributes:
        at_s: The time in seconds since the record's first event.
        process: The learner's process that the event belongs to, or "" if there is none.
        text: The message with its values, the printed text, the line's code, or else a sentence.
        peer, label: The other party of a message, and a short name for its arrow.
        place: The line at which the event happened, or during which the message was sent or received.
        during: The event of the kind `LINE` with which that line began, if it was recorded.
        is_written_there: Whether that line wrote a message to its socket. Otherwise a library sent it meanwhile.
        variables: For a line, the local variables after it has run, in the format of `view.run.values`.
        raised: The details of an exception.
        hidden: For a fold, the first few of the sentences that it replaces.
        is_routine: Whether this is a handshake, a heartbeat or an empty poll, or a fold of those or of lines.
        is_relevant: Whether a message mentions what the check was examining.
        is_lost: Whether the message was dropped.
        request: For a reply, what identifies its request. Equal replies to different requests are no repetition.
        ended_s: The time at which the wiretap forwarded or dropped a message. It is infinite if the message was still
            held when the case ended or was not seen to arrive, and otherwise None if it did not pass through the tap.
        subject: For a note that the check holds, releases or drops a message, that message.
        last_line: For an event without a `place`, the line that its process was running, or had run last.
        is_on_line: Whether the event belongs to the line of its `place`. A return may only have come after that line.
        is_earlier: Whether this is an exception of an earlier test case.
    """

    at_s: float
    kind: EventKind
    process: str
    text: str
    peer: str = ""
    label: str = ""
    place: Place | None = None
    during: CaseEvent | None = dataclasses.field(default=None, repr=False)
    is_written_there: bool = False
    variables: Mapping[str, Any] | None = None
    raised: Raised | None = None
    hidden: tuple[str, ...] = ()
    is_routine: bool = False
    is_relevant: bool = False
    is_lost: bool = False
    request: tuple[str, ...] = ()
    ended_s: float | None = None
    subject: CaseEvent | None = dataclasses.field(default=None, repr=False)
    last_line: CaseEvent | None = dataclasses.field(default=None, repr=False)
    is_on_line: bool = True
    is_earlier: bool = False

    @property
    def route(self) -> tuple[str, str]:
        """Return the sender and the receiver of a message."""
        return (self.process, self.peer) if self.kind is EventKind.SEND else (self.peer, self.process)

    def is_escape(self, nature: Nature) -> bool:
        """Return whether this is an exception of this nature that has left the learner's code."""
        return self.raised is not None and self.raised.has_escaped and self.raised.nature is nature

    def __str__(self) -> str:
        if self.kind in MESSAGES:
            source, target = self.route
            return f"{source} -> {target}: {self.text}"
        if self.kind is EventKind.FOLD:
            return f"[{self.text}]"
        if self.kind in ACTIONS:
            return self.text
        if self.kind is EventKind.LOCAL:
            return f"{self.process}: {self.text}"
        subject = f"{self.process}, line {self.place.line}" if self.place and self.is_on_line else self.process
        return f"{subject}: {self.text}" if self.kind is EventKind.LINE else f"{subject} {self.text}"


@dataclasses.dataclass(frozen=True, eq=False)
class CaseRecord:
    """The events of one test case, in order.

    Attributes:
        title: The title of the test case.
        events: The events. Routine messages and repetitions are folded.
        opening: The event to look at first.
        is_named: Whether the check, an escaped exception or a slip points at `opening`. Otherwise it is a guess.
        findings: What the check found at the end, such as the contents of a database.
        setup: The first events of the processes that an earlier test case has started, such as their subscriptions.
        output: What the learner's code has printed and logged, with that of earlier test cases under a heading.
        escaped: A library's exception with which the learner's code ended, unless the case demands exceptions.
        timeout: The check's last wait, if it timed out while the code was still working or should have returned.
        is_proven: Whether `opening` is an exception that is known to be wrong, or the line of a proven slip.
    """

    title: str
    events: tuple[CaseEvent, ...] = dataclasses.field(repr=False)
    opening: CaseEvent = dataclasses.field(repr=False)
    is_named: bool
    findings: tuple[str, ...]
    setup: tuple[CaseEvent, ...] = dataclasses.field(default=(), repr=False)
    output: str = dataclasses.field(default="", repr=False)
    escaped: Raised | None = dataclasses.field(default=None, repr=False)
    timeout: Timeout | None = dataclasses.field(default=None, repr=False)
    is_proven: bool = False

    @property
    def is_failure(self) -> bool:
        """Return whether `opening` is the failure itself. An event that the check merely names may well be right."""
        has_ended_code = self.escaped is not None and self.opening.raised is self.escaped
        return self.is_proven or (self.is_named and has_ended_code)
