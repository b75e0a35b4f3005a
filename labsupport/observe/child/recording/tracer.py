"""Follow the learner's functions in all threads, and record their lines, their variables and their exceptions."""

from __future__ import annotations

import dis
import functools
import itertools
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable
from types import CodeType, FrameType
from typing import Any

from labsupport.observe.child.recording.entries import Gap, Lost, Ran, Threw
from labsupport.observe.child.recording.recorder import Recorder
from labsupport.observe.child.recording.snapshots import CODE, snapshot

# Tracing slows a computation down, which could make a check time out. Once a process has exceeded the recorder's rate
# by this many events, plus this many per second, it stops tracing lines. If that happens again, it stops tracing calls.
MAX_SKIPPED = 20_000
SKIPPED_PER_S = 5_000
MAX_VARIABLES = 60
COMPREHENSIONS = ("<listcomp>", "<setcomp>", "<dictcomp>", "<genexpr>")
# Python also reports these exceptions to a tracer when a loop or an `await` ends normally.
ITERATION_ENDS = (StopIteration, StopAsyncIteration)
SUSPENDING = ("YIELD_VALUE", "YIELD_FROM", "RESUME")
# Before Python 3.13, `f_locals` is a copy, which Python writes back to the frame after each call of a tracer. That
# would undo what another thread has assigned to a shared variable meanwhile, so a tracer refreshes the copy last.
# Python 3.10 does this even if the tracer has not asked for the copy.
ALWAYS_WRITES_BACK = sys.version_info < (3, 11)


class Tracer:
    """The global trace function.

    Args:
        has_lines: Whether to record lines and variables. Exceptions are always recorded.

    Attributes:
        latest_call: The number of the call that has last recorded a line.
    """

    def __init__(self, recorder: Recorder, has_lines: bool) -> None:
        self.recorder = recorder
        self.has_lines = has_lines
        self.latest_call = 0
        self._numbers = itertools.count(1)

    def start(self) -> None:
        """Trace this thread, and all that start later."""
        is_learners = self.recorder.is_learners
        foreign_files: set[str] = set()

        # Python calls this function for every call in every library, so its common path is as short as possible.
        def on_call(frame: FrameType, event: str, argument: Any) -> Any:
            call = None
            if frame.f_code.co_filename not in foreign_files:
                if is_learners(frame.f_code):
                    call = frame.f_trace or self._new_call(frame)  # A coroutine that resumes already has one.
                else:
                    foreign_files.add(frame.f_code.co_filename)
            if ALWAYS_WRITES_BACK:
                frame.f_locals  # noqa: B018
            return call

        threading.settrace(on_call)
        sys.settrace(on_call)

    def skip(self) -> None:
        """Count an event that was not recorded, and trace less if there have been too many."""
        if self.recorder.admits((self, self.has_lines), MAX_SKIPPED, SKIPPED_PER_S):
            return
        self.recorder.write(Gap(time.monotonic(), Lost.LINES if self.has_lines else Lost.EXCEPTIONS))
        if not self.has_lines:
            sys.settrace(None)
        self.has_lines = False

    def _new_call(self, frame: FrameType) -> _Call | None:
        if frame.f_code.co_name in COMPREHENSIONS:
            return None
        frame.f_trace_lines = self.has_lines
        if not self.recorder.admits(frame.f_code):
            self.skip()
        return _Call(self, call=os.getpid() << 32 | next(self._numbers))


class _Call:
    """The trace function of one call. It keeps no reference to the frame or to its values."""

    def __init__(self, tracer: Tracer, call: int) -> None:
        self.call = call
        self._tracer = tracer
        self._variables: dict[str, Any] = {}
        self._previous_line = 0
        self._skipped = 0
        self._threw: Threw | None = None
        self._is_unwinding = False

    def __call__(self, frame: FrameType, event: str, argument: Any) -> Callable[..., Any]:
        try:
            if event == "line":
                self._on_line(frame)
            elif event == "exception":
                self._on_exception(frame, argument[1], argument[2])
            elif event == "return":
                self._on_return(frame, argument)
        except BaseException as error:
            if not self._tracer.recorder.is_own_fault(error):
                self._tracer.recorder.write(Gap(time.monotonic(), Lost.EXCEPTIONS))  # Python now removes the tracer.
                raise
        if self._previous_line or ALWAYS_WRITES_BACK:
            frame.f_locals  # noqa: B018
        return self

    def _on_line(self, frame: FrameType) -> None:
        self._is_unwinding = False
        line = frame.f_lineno or 0
        if not self._tracer.has_lines:
            frame.f_trace_lines = False
        elif line and self._tracer.recorder.admits((frame.f_code.co_filename, line)):
            self._write(frame, line, returned=[])
        else:
            self._skipped += 1
            self._tracer.skip()

    def _on_exception(self, frame: FrameType, error: BaseException, path: Any) -> None:
        operation = dis.opname[frame.f_code.co_code[frame.f_lasti]]
        if isinstance(error, GeneratorExit):
            self._threw = None
        elif not isinstance(error, ITERATION_ENDS) or "CALL" in operation or "RAISE" in operation:
            # Before Python 3.12, an exception gets its traceback only when a handler catches it.
            error = error.with_traceback(path)
            self._threw = self._tracer.recorder.exception(error, has_escaped=False, is_traced=True)
            self._is_unwinding = True
            if self._threw is None:
                self._tracer.skip()

    def _on_return(self, frame: FrameType, value: Any) -> None:
        recorder = self._tracer.recorder
        code = frame.f_code.co_code
        operation = dis.opname[code[frame.f_lasti]]
        has_returned = operation.startswith("RETURN")
        # Python 3.10 steps back by one instruction when an `await` suspends.
        following = dis.opname[code[min(frame.f_lasti + 2, len(code) - 2)]]
        is_at_yield = operation in SUSPENDING or following == "YIELD_FROM"
        # Without line events, it is unknown whether a handler has caught the exception since.
        is_thrown_into = self._is_unwinding and self._tracer.has_lines and value is None
        if not has_returned and is_at_yield and not is_thrown_into:
            return
        is_outermost = frame.f_back is None or not recorder.is_learners(frame.f_back.f_code)
        if is_outermost and not has_returned and self._threw and not self._is_shared(frame, self._threw):
            recorder.escaped(self._threw)
        if self._previous_line and self._tracer.has_lines:
            self._write(frame, 0, returned=[snapshot("", value)] if is_outermost and has_returned else [])

    @staticmethod
    def _is_shared(frame: FrameType, threw: Threw) -> bool:
        """Return whether a caller still handles this exception, as it does while a context manager's generator runs."""
        callers = (getattr(caller.f_trace, "_threw", None) for caller, _ in traceback.walk_stack(frame.f_back or frame))
        return frame.f_back is not None and any(other and other.number == threw.number for other in callers)

    def _write(self, frame: FrameType, line: int, returned: list[Any]) -> None:
        code = frame.f_code
        previous_line = self._previous_line
        self._previous_line = line or previous_line
        values = frame.f_locals
        # Unless another function has run, a line can change only the variables that it mentions, and their aliases.
        is_complete = self._skipped or self._tracer.latest_call != self.call
        self._tracer.latest_call = self.call
        names = _variables(code) if is_complete else _mentioned(code).get(previous_line, ())
        changes = {}
        for name in names:
            is_shown = name in values and not issubclass(type(values[name]), CODE)
            tree = snapshot(name, values[name]) if is_shown else None
            if tree != self._variables.get(name):
                changes[name] = tree
        self._variables |= changes
        recorder = self._tracer.recorder
        function = recorder.function(code)
        recorder.write(Ran(time.monotonic(), function, line, self.call, changes, self._skipped, returned))
        self._skipped = 0


@functools.cache
def _variables(code: CodeType) -> tuple[str, ...]:
    names = dict.fromkeys([*code.co_varnames, *code.co_cellvars, *code.co_freevars])
    return tuple(filter(str.isidentifier, names))[:MAX_VARIABLES]


@functools.cache
def _mentioned(code: CodeType) -> dict[int, list[str]]:
    """Return the variables that each line of a function reads or writes."""
    starts = dict(dis.findlinestarts(code))
    mentioned: dict[int, set[Any]] = {}
    line = code.co_firstlineno
    for instruction in dis.get_instructions(code):
        line = starts.get(instruction.offset) or line
        if "_FAST" in instruction.opname or "_DEREF" in instruction.opname:
            names = instruction.argval if isinstance(instruction.argval, tuple) else [instruction.argval]
            mentioned.setdefault(line, set()).update(names)
    return {line: [name for name in _variables(code) if name in names] for line, names in mentioned.items()}
