"""Define the exceptions and records that describe why a child process failed, or why waiting for it stopped."""

from __future__ import annotations

import dataclasses
import operator
import pathlib
import re
from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from labsupport.observe.child.reporting import MAX_FRAMES, DriverError
from labsupport.observe.child.reports import Frame

MAX_OUTPUT_BYTES = 10_000  # A verdict shows at most this many bytes of the child processes' output.
MAX_LINE_LENGTH = 1_000  # Longer lines of a traceback are truncated.
# Parsing a child's report can raise these errors, because the learner's code can write anything to the pipe.
MALFORMED_REPORT_ERRORS = (ValueError, LookupError, TypeError, AttributeError, RecursionError)


@dataclasses.dataclass(frozen=True)
class Failure:
    """An exception that the learner's code raised in a child process.

    Attributes:
        kind: The name of the exception's class.
        message: The exception's text.
        frames: The traceback entries that are in the learner's code.
    """

    kind: str
    message: str
    frames: tuple[Frame, ...] = ()

    @classmethod
    def of(cls, kind: str, message: str, frames: Sequence[Sequence[Any]]) -> Failure:
        """Validate and truncate the fields of a failure that a child has reported.

        The learner's code can forge the report, so it is treated as plain text. A file that it names is never opened.

        Raises:
            ValueError, TypeError: The fields have the wrong types.
        """
        # `operator.index` rejects an infinite line number with TypeError, whereas `int` would raise OverflowError.
        validated = [
            Frame(str(file), operator.index(line), str(function), str(source)[:MAX_LINE_LENGTH])
            for file, line, function, source in frames
        ]
        return cls(str(kind)[:MAX_LINE_LENGTH], str(message)[:MAX_OUTPUT_BYTES], tuple(validated[-MAX_FRAMES:]))

    @property
    def is_drivers(self) -> bool:
        """Return whether the exception arose in the driver's `own_work`, and not in the learner's code."""
        return self.kind == DriverError.__name__ and not self.frames

    @property
    def lines(self) -> tuple[str, ...]:
        """Return the traceback with one line per frame, followed by a line for the exception."""
        shown = [
            f"{display_name(file)}, line {line}, in {function}: {text}" for file, line, function, text in self.frames
        ]
        return (*shown, f"{self.kind}: {self.message}" if self.message else self.kind)


@dataclasses.dataclass(frozen=True)
class Stacks:
    """The frames of the learner's code in a running child process.

    Attributes:
        main: Those of the main thread.
        of_threads: Those of each thread that has any, starting with the main thread.
        of_callback: Those of the main thread from a function that a library has called back, if it is in one.
    """

    main: tuple[Frame, ...] = ()
    of_threads: tuple[tuple[Frame, ...], ...] = ()
    of_callback: tuple[Frame, ...] = ()

    @classmethod
    def of(cls, report: Mapping[str, Any]) -> Stacks:
        """Validate the event "stands" of a child, as `Failure.of` validates a failure."""

        def validated(frames: Sequence[Sequence[Any]]) -> tuple[Frame, ...]:
            return Failure.of("", "", frames).frames

        of_threads = tuple(map(validated, report["of_threads"]))
        return cls(validated(report["frames"]), of_threads, validated(report["of_callback"]))

    def of_call(self, description: str) -> tuple[Frame, ...]:
        """Return the frames from the function that `description` names, or else those of the only thread with any."""
        for frames in self.of_threads:
            for index, frame in enumerate(frames):
                if is_named_in(description, frame.function):
                    return frames[index:]
        return self.of_threads[0] if len(self.of_threads) == 1 else ()


def is_named_in(description: str, function: str) -> bool:
    """Return whether the name of a function is one of the words of `description`."""
    return function in re.findall(r"\w+", description)


class EndedProcess(Protocol):
    """The attributes of a child process (`Child`) that explain why the process ended."""

    failure: Failure | None
    exit_status: int | None


class ChildEnded(Exception):
    """A child process exited or raised an exception while the check was still waiting for it to act."""

    _requirement = ""  # A verdict on an exception quotes these words, if any, instead of its test case's requirement.

    def __init__(self, child: EndedProcess, waiting_for: str) -> None:
        super().__init__(waiting_for)
        self.child = child
        self.waiting_for = waiting_for


class Stuck(TimeoutError):
    """A wait timed out because the child was blocked or in an endless loop, and not because the machine was busy.

    Attributes:
        is_endless: Whether the child kept using the CPU.
        frames: The lines of the learner's code that it was executing, if they are known.
    """

    def __init__(self, message: str, is_endless: bool = False, frames: Sequence[Frame] = ()) -> None:
        super().__init__(message)
        self.is_endless = is_endless
        self.frames = tuple(frames)


class Gone(BaseException):
    """An exception that aborts a simulation when the child process cannot continue.

    `reason` is the exception to raise afterward.

    It derives from BaseException because the simulator attributes every Exception to one of its nodes.
    """

    def __init__(self, reason: Exception) -> None:
        super().__init__(reason)
        self.reason = reason


class Interrupted(Exception):
    """The learner interrupted a running check, for example with the notebook's stop button."""


def shortened_output(text: str) -> str:
    """Return the output that a verdict shows. The middle of a long one is omitted."""
    half = MAX_OUTPUT_BYTES // 2
    return text if len(text) <= MAX_OUTPUT_BYTES else f"{text[:half]}\n[...]\n{text[-half:]}"


def display_name(file: str) -> str:
    """Return the file name to show in a traceback. A notebook cell's temporary file is shown as "your cell"."""
    return "your cell" if "ipykernel_" in file or file.startswith("<") else pathlib.Path(file).name
