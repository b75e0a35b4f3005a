"""Enforce the time limit of a check, and detect whether the machine was too busy to trust a failure.

One submission can load the processors so heavily that a correct answer in another process misses a deadline. While a
check runs, a thread therefore times a small, fixed computation. If that takes far longer than its CPU time, a failed
check proves nothing, and the grader repeats it while nothing else runs.
"""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable, Iterator, Sequence

SAMPLE_INTERVAL_S = 0.7  # The machine's load is sampled at this interval. Most checks finish before the first sample.
SAMPLE_CPU_S = 0.005  # Each sample of the machine's load is a busy loop that uses this much CPU time.
# This is the shortest timeout that any check uses. A check that fails in less time has not timed out, so its failure is
# never blamed on a busy machine.
MIN_CHECK_TIMEOUT_S = 3.0
# The machine's load is measured by timing a short busy loop. The machine counts as overloaded if the loop's elapsed
# time exceeds its CPU time by this factor. Normal grading, with one grading process per core plus the answers that it
# runs, slows the loop down far less.
OVERLOAD_FACTOR = 15.0
# This lower factor replaces `OVERLOAD_FACTOR` if a check gave no verdict or exceeded its generous overall time limit.
UNDECIDED_OVERLOAD_FACTOR = 5.0

# A sample of the machine's load is the CPU time and the elapsed time of one short busy loop.
Sample = tuple[float, float]


class Watch:
    """The time limit and the load samples of a check. A run of several tests starts both anew after each."""

    def __init__(self) -> None:
        self._began = time.monotonic()
        self._samples: list[Sample] = []

    @contextlib.contextmanager
    def running(self, limit_s: float, stop: Callable[[], object]) -> Iterator[None]:
        """Sample the machine's load while the `with` block runs. Call `stop` once a lap is longer than `limit_s`."""

        def take_sample() -> None:
            if time.monotonic() - self._began > limit_s:
                stop()
            self._samples.append(work())

        self.lap()
        with every(SAMPLE_INTERVAL_S, take_sample):
            yield

    def lap(self) -> list[Sample]:
        """Start a new lap. Return the samples of the last one, or none if it was too short to miss a deadline."""
        samples = self._samples if time.monotonic() - self._began >= MIN_CHECK_TIMEOUT_S else []
        self._began = time.monotonic()
        self._samples = []
        return samples


def work() -> Sample:
    """Sample the machine's load: run a short busy loop, and return its CPU time and its elapsed time."""
    began, needed = time.perf_counter(), time.thread_time()
    while time.thread_time() - needed < SAMPLE_CPU_S:
        pass
    return time.thread_time() - needed, time.perf_counter() - began


def is_scarce(samples: Sequence[Sample], is_undecided: bool = False) -> bool:
    """Return whether the machine was so overloaded that it may have caused a missed deadline.

    Args:
        samples: The load samples that were taken during the check.
        is_undecided: Whether the check gave no verdict or exceeded its overall time limit.
    """
    times = UNDECIDED_OVERLOAD_FACTOR if is_undecided else OVERLOAD_FACTOR
    return sum(took for _, took in samples) > times * sum(needed for needed, _ in samples)


@contextlib.contextmanager
def every(seconds: float, action: Callable[[], object]) -> Iterator[None]:
    """Call `action` at a fixed interval in a background thread while the block runs."""
    done = threading.Event()

    def repeat() -> None:
        while not done.wait(seconds):
            action()

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
