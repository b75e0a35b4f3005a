"""Call the user's `result` during a run, unless that turns out to change what it returns."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import signal
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from labsupport.errors import LearnerError
from labsupport.processes import user_functions

CALL_TIMEOUT_S = 120.0
MIN_PATIENCE_S = 5.0
UNREAD = object()


class _Blocked(BaseException):
    """`result` waits for something that only the end of the work provides."""


class Reader:
    """Follows the result.

    Attributes:
        can_poll: This becomes false once `result` has blocked, or seems to consume what it reads.
        value: The latest value of this run, which may be an exception or `UNREAD`.
        changes: For each change in this run, the times between which it happened.
    """

    def __init__(self, result: Callable[[], object], patience_s: float) -> None:
        self._result = result
        self._patience_s = max(patience_s, MIN_PATIENCE_S)
        self.can_poll = True
        self.begin_run()

    def begin_run(self) -> None:
        self.value: Any = UNREAD
        self.changes: list[tuple[float, float]] = []
        self._read_at = 0.0

    def read(self) -> Any:
        """Return the result of a finished run."""
        try:
            with _time_limit(CALL_TIMEOUT_S):
                return self._read(CALL_TIMEOUT_S)
        except _Blocked:
            return TimeoutError(f"result did not return within {CALL_TIMEOUT_S:g} s")

    def _read(self, timeout_s: float) -> Any:
        """Return a copy of the result, or the exception that it raises, as int(None) does while the job is undone."""
        try:
            value = call(self._result, timeout_s)
        except Exception as raised:
            return raised
        with contextlib.suppress(Exception):  # The next `setup` may clear the original.
            if (copied := copy.deepcopy(value)) == value:
                return copied
        return value

    def poll(self) -> None:
        """Update the attributes. A new value is read twice, which shows whether reading has consumed it."""
        if not self.can_poll:
            return
        began = time.monotonic()
        try:
            value = self._read_in_time()
            if self.value is UNREAD or not is_same(value, self.value):
                if self.value is not UNREAD:
                    self.changes.append((self._read_at, time.monotonic()))
                self.value = self._read_in_time()
                self.can_poll = is_same(value, self.value)
        except KeyboardInterrupt:
            raise
        except BaseException:  # This is `_Blocked`, or a call such as pytest.fail() that expects finished work.
            self.can_poll = False
        self._read_at = began

    def peek(self) -> Any:
        """Return the result between a crash and the restart, or `UNREAD`."""
        self.poll()
        value = self.value if self.can_poll else UNREAD
        self.begin_run()
        return value

    def discard(self) -> Any:
        """Read the result of a run that does not count, so that the next run does not inherit it, and return it."""
        try:
            return self._read_in_time()
        except KeyboardInterrupt:
            raise
        except BaseException:
            return UNREAD

    def _read_in_time(self) -> Any:
        with _time_limit(self._patience_s):
            return self._read(self._patience_s)


def is_same(one: Any, other: Any) -> bool:
    """Compare two results. Exceptions of one type count as equal."""
    return type(one) is type(other) if isinstance(one, Exception) else bool(one == other)


def call(function: Callable[[], Any], timeout_s: float = CALL_TIMEOUT_S) -> Any:
    """Call a plain or an async function. The caller's thread may be in an event loop, as a notebook's is."""
    value = function()
    try:
        return user_functions.awaited(value, timeout_s)
    except (asyncio.TimeoutError, RuntimeError) as error:
        raise LearnerError(
            f"{value.__name__}() raised {error!r}.",
            cause="it runs in an event loop of its own, where a connection from a cell does not work",
            do="open the connection inside the function",
        ) from error


@contextlib.contextmanager
def _time_limit(seconds: float) -> Iterator[None]:
    """Interrupt the block with `_Blocked`. A call that was left behind in a thread would take the next result."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return

    def interrupt(*_: object) -> None:
        signal.signal(signal.SIGURG, previous or signal.SIG_DFL)
        raise _Blocked

    # Test runners use SIGALRM. This signal is free, and is ignored if it comes too late.
    previous = signal.signal(signal.SIGURG, interrupt)
    timer = threading.Timer(seconds, signal.pthread_kill, [threading.get_ident(), signal.SIGURG])
    try:
        timer.start()
        yield
    finally:
        timer.cancel()
        signal.signal(signal.SIGURG, previous or signal.SIG_DFL)
