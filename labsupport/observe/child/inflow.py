"""Read the lines from a child process in one thread, and let other threads tell when that thread has caught up."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from labsupport.processes.lines import Lines, unread_bytes

# A source of observations takes part in `Child.sync` through such a function. It returns a condition that holds once
# the source has handled all the data that had been written to it at the time of the call.
Mark = Callable[[], Callable[[], bool]]


class Inflow:
    """The reading end of a pipe or a socket. See `Lines` for the arguments."""

    def __init__(self, fd: int, longest: int) -> None:
        self._fd = fd
        self._lines = Lines(fd, longest)
        self._handled_bytes = 0
        self._is_over = False
        self._lock = threading.Lock()

    @contextmanager
    def handling(self) -> Iterator[list[bytes] | None]:
        """Yield the result of `Lines.read`, which counts as handled after the block. The descriptor must be ready."""
        with self._lock:
            lines = self._lines.read()
        yield lines
        self._handled_bytes = self._lines.read_bytes

    def end(self) -> None:
        """Declare that nothing more will be read. Call this before closing the descriptor."""
        with self._lock:
            self._is_over = True

    def mark(self) -> Callable[[], bool]:
        """Return a condition that holds once everything that has been written so far is handled."""
        with self._lock:
            written = 0 if self._is_over else self._lines.read_bytes + unread_bytes(self._fd)
        return lambda: self._is_over or self._handled_bytes >= written
