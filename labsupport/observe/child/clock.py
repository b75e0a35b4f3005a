"""Let time pass for a learner's code without waiting for it, so that a check can test "an hour later" at once.

A child process installs `CLOCK` before it loads the answer. The functions of `time` and `datetime` then look at their
caller: the learner's code reads the real time plus an offset, however it has imported them. Libraries, drivers and the
recording keep the real time, so a jump breaks no connection.

A check controls the clock with `Child.advance` and `Child.skip_sleeps`. Their commands wait in a pipe, which the clock
empties before each reading, so they take effect at once and need no thread. A driver can also call `CLOCK` directly.
The commands do not reach a process that the child starts, such as a worker of Celery or Spark.
"""

from __future__ import annotations

import datetime
import functools
import gc
import json
import math
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable
from types import FrameType
from typing import Any

from labsupport.observe.child import reports
from labsupport.observe.child.reporting import FOREIGN, Tell
from labsupport.processes.lines import Lines

MUCH_LATER_S = 3600  # The statements that ask for a lasting memory name this period.
READERS = ("time", "monotonic", "perf_counter")
TIMING_LIBRARIES = ("sched", "tenacity", "backoff", "cachetools")  # These only measure time on behalf of their caller.
STARTERS = ("threading", "runpy", "__main__")  # These modules' frames precede the function that a thread runs.
MIN_SLEEP_S = 0.001  # This much of each sleep is real, so that other threads run and a retry loop cannot spin.
LONG_SLEEP_S = 1.0  # A shorter sleep is reported only if it is skipped.
MAX_REPORTED_SLEEPS = 10_000  # A child that reports too much is killed.

_driver_files: set[str] = set()  # An instructor's driver can lie outside this package.


class Clock:
    """The time that the learner's code sees in this process.

    A *sleep* is a call of `time.sleep`, or of `Event.wait` with a timeout if no other thread could set the event. It is
    skipped only while no other thread runs the learner's code, which would lose that time. A check must therefore also
    work if sleeps take real time.

    Attributes:
        on_sleep: Is called with the length of each sleep before it begins, in the sleeping thread.
    """

    def __init__(self) -> None:
        self.on_sleep: Callable[[float], object] = lambda seconds: None
        self._offset_s = 0.0
        self._allowance_s = 0.0
        self._modules = set(TIMING_LIBRARIES)
        self._commands: Lines | None = None
        self._reported = 0
        self._lock = threading.RLock()  # A signal handler can read the time while its thread holds the lock.

    def install(self, tell: Tell, commands: int, driver_file: str) -> None:
        """Replace the process's time functions, and obey the commands from the pipe `commands` from now on."""
        _driver_files.add(driver_file)
        self._tell = tell
        os.set_blocking(commands, False)
        self._commands = Lines(commands)
        os.register_at_fork(after_in_child=self._detach)
        for name in READERS:
            _TimeFunction(name, self, functools.partial(self._read, 1))
            _TimeFunction(f"{name}_ns", self, functools.partial(self._read, 10**9))
        _TimeFunction("sleep", self, self._sleep)
        self._replace_event_wait()
        self._replace_datetime_now()

    @property
    def offset_s(self) -> float:
        """Return how far this clock is ahead of the real time."""
        self._obey()
        return self._offset_s

    def advance(self, seconds: float) -> None:
        """Move the clock forward. A sleep that has already begun keeps its real length."""
        with self._lock:
            self._offset_s += seconds

    def skip_sleeps(self, seconds: float = math.inf) -> None:
        """Let the next `seconds` of sleep only advance the clock. With 0, sleeps take real time again."""
        self._allowance_s = seconds

    def share_with(self, *modules: str) -> None:
        """Let these modules, such as "redis.lock", use this clock, because they wait on behalf of the answer."""
        self._modules.update(modules)

    def applies_to(self, frame: FrameType | None) -> bool:
        """Return whether the code that runs in `frame` uses this clock."""
        if frame is None:
            return False
        module = str(frame.f_globals.get("__name__"))
        return module in self._modules or module.partition(".")[0] in self._modules or _is_learners(frame)

    def _obey(self) -> None:
        with self._lock:
            for line in (self._commands and self._commands.read()) or ():
                method, seconds = json.loads(line)
                getattr(self, method)(seconds)

    def _detach(self) -> None:
        """Keep a forked process from taking its parent's commands, or waiting for a thread that it does not have."""
        self._commands = None
        self._lock = threading.RLock()

    def _read(self, ticks_per_s: int, real: Callable[[], float]) -> float:
        now = real()
        return now + type(now)(self.offset_s * ticks_per_s)

    def _sleep(self, real: Callable[[float], Any], seconds: Any) -> Any:
        if not isinstance(seconds, int | float) or not 0 <= seconds < threading.TIMEOUT_MAX:
            return real(seconds)  # This also raises the usual error for an invalid length.
        self.on_sleep(seconds)
        if seconds <= MIN_SLEEP_S:
            return real(seconds)
        if real(MIN_SLEEP_S):  # A signal handler has set the event.
            return True
        self._obey()
        is_alone = not is_answer_running_elsewhere()
        skipped_s = min(seconds - MIN_SLEEP_S, self._allowance_s) if is_alone else 0.0
        self._allowance_s -= skipped_s
        self.advance(skipped_s)
        if (skipped_s or seconds >= LONG_SLEEP_S) and self._reported < MAX_REPORTED_SLEEPS:
            self._reported += 1
            is_main = threading.current_thread() is threading.main_thread()
            self._tell(reports.SLEEP, **reports.Sleep(time.monotonic(), seconds, skipped_s, is_main)._asdict())
        return real(seconds - MIN_SLEEP_S - skipped_s)

    def _replace_event_wait(self) -> None:
        real = threading.Event.wait

        @functools.wraps(real)
        def wait(event: threading.Event, timeout: float | None = None) -> bool:
            is_pause = timeout and not event.is_set() and self.applies_to(sys._getframe().f_back)
            if is_pause and all(map(_only_serves_the_check, _other_stacks())):
                return self._sleep(functools.partial(real, event), timeout)
            return real(event, timeout)

        threading.Event.wait = wait  # type: ignore[method-assign,assignment]

    def _replace_datetime_now(self) -> None:
        """Change the class itself, because a subclass would break `isinstance`, pickling and tables keyed by type."""
        import ctypes  # A simulated check never needs it.

        def shifted(real: Any) -> Any:
            @functools.wraps(real)
            def now(kind: type, *arguments: Any, **options: Any) -> datetime.datetime:
                moment = real(kind, *arguments, **options)
                offset_s = self.offset_s if self.applies_to(sys._getframe().f_back) else 0
                return moment + datetime.timedelta(seconds=offset_s) if offset_s else moment

            return classmethod(now)

        (members,) = gc.get_referents(vars(datetime.datetime))  # This is the dictionary behind the read-only view.
        members.update({name: shifted(members[name]) for name in ("now", "utcnow")})  # `today` calls `time.time`.
        ctypes.pythonapi.PyType_Modified(ctypes.py_object(datetime.datetime))


class _TimeFunction:
    """The replacement of a function in `time`. Like the original, it is pickled by name and never becomes a method."""

    def __init__(self, name: str, clock: Clock, on_clock: Callable[..., Any]) -> None:
        self._real = getattr(time, name)
        self._clock = clock
        self._on_clock = on_clock
        functools.update_wrapper(self, self._real)
        setattr(time, name, self)

    def __call__(self, *arguments: Any) -> Any:
        if self._clock.applies_to(sys._getframe().f_back):
            return self._on_clock(self._real, *arguments)
        return self._real(*arguments)

    def __reduce__(self) -> str:
        return self._real.__name__


def is_answer_running_elsewhere() -> bool:
    """Return whether another thread runs the learner's code or an executor's job, or a `Timer` is pending."""
    has_timer = any(isinstance(thread, threading.Timer) for thread in threading.enumerate())
    return has_timer or any(_is_learners(frame) or _runs_a_job(frame) for stack in _other_stacks() for frame in stack)


def _runs_a_job(frame: FrameType) -> bool:
    return frame.f_code.co_name == "run" and frame.f_globals.get("__name__") == "concurrent.futures.thread"


def _other_stacks() -> list[list[FrameType]]:
    """Return the frames of each other thread, innermost first."""
    tops = sys._current_frames()
    del tops[threading.get_ident()]
    return [[frame for frame, _ in traceback.walk_stack(top)] for top in tops.values()]


def _only_serves_the_check(stack: list[FrameType]) -> bool:
    """Return whether a thread is one of the course's, unlike a library's thread, which may run a callback."""
    files = [frame.f_code.co_filename for frame in reversed(stack) if frame.f_globals.get("__name__") not in STARTERS]
    is_ours = all(file.startswith(FOREIGN[0]) or file in _driver_files for file in files[:1])
    return is_ours and not any(map(_is_learners, stack))


def _is_learners(frame: FrameType) -> bool:
    # Generated code, such as the `__init__` of a dataclass, belongs to its caller.
    while frame.f_code.co_filename == "<string>":
        if frame.f_back is None:
            return False
        frame = frame.f_back
    file = frame.f_code.co_filename
    return not file.startswith(FOREIGN) and file not in _driver_files


CLOCK = Clock()
