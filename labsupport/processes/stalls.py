"""Measure the time in which a busy machine keeps processes from running, so that they are not blamed for it."""

from __future__ import annotations

import math
import threading
import time

from labsupport.processes import platforms

# If two updates are further apart than this, the observing process was probably stalled itself.
MAX_UPDATE_GAP_S = 0.5
STALLED_SHARE = 0.9  # A process that waits for a CPU for this share of an interval has stalled throughout it.


class StallMonitor:
    """A stopwatch for some processes and their observer. Call `update` several times per second, from any thread.

    Attributes:
        elapsed_s: The time since the last `reset`.
        usable_s: The part of it in which neither the processes nor the observer had to wait for a CPU.
        starved_s: The part in which one of the processes was waiting for a CPU.
    """

    def __init__(self, *pids: int) -> None:
        self.reset()
        self._waited_s = {platforms.CpuWait(pid): 0.0 for pid in pids}
        self._updated_at = time.monotonic()
        self._stalls: list[tuple[float, float]] = []
        self._stopped_at: float | None = None
        self._lock = threading.RLock()

    def reset(self) -> None:
        """Set the three times to zero."""
        self.elapsed_s = 0.0
        self.usable_s = 0.0
        self.starved_s = 0.0

    def update(self, *, has_ended: bool = False) -> None:
        """Account for the time since the last update. Once the processes have ended, a gap is no longer a stall."""
        with self._lock:
            now = time.monotonic()
            gap_s = now - self._updated_at
            waited_s = {wait: wait.read_s() for wait in self._waited_s}
            starved_s = max((waited_s[wait] - before_s for wait, before_s in self._waited_s.items()), default=0.0)
            self.elapsed_s += gap_s
            self.usable_s += max(0.0, min(gap_s, MAX_UPDATE_GAP_S) - starved_s)
            self.starved_s += starved_s
            if not has_ended and (gap_s > MAX_UPDATE_GAP_S or starved_s > STALLED_SHARE * gap_s):
                # Linux reports a wait only once it has ended, so it may have begun before the last update.
                self._add(min(self._updated_at, now - starved_s), now)
            self._waited_s = waited_s
            self._updated_at = now

    def note_state(self, is_stopped: bool) -> None:
        """Record whether the processes are stalled for another reason now, such as a SIGSTOP from outside."""
        with self._lock:
            now = time.monotonic()
            if self._stopped_at is not None:
                self._add(self._stopped_at, now)
            self._stopped_at = now if is_stopped else None

    def longest_s(self, since: float = -math.inf) -> float:
        """Return the length of the longest uninterrupted stall after the monotonic time `since`."""
        with self._lock:
            return max([0.0, *(end - max(start, since) for start, end in self._stalls)])

    def _add(self, start: float, end: float) -> None:
        while self._stalls and self._stalls[-1][1] >= start:
            start = min(start, self._stalls.pop()[0])
        self._stalls.append((start, end))
