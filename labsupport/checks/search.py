"""Search for a failing simulated run on all cores, for as long as the learner likes.

Each core screens one round of runs after another in a child process (see `screening`). The check judges every run that
does not pass there, so a search fails an answer only for a run that a normal check would fail too.
"""

from __future__ import annotations

import copy
import threading
import time
from collections.abc import Callable, Generator
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait

from labsupport.checks.answer import Answer
from labsupport.checks.screening import Screening
from labsupport.observe.child.failures import Interrupted
from labsupport.observe.child.process import POLL_INTERVAL_S

Runs = list[tuple[str, int]]  # Each run is the title of a test case and a seed.
CHILD_MEMORY_MB = 200  # The memory to allow for each child process that simulates runs.


class Search:
    """The limits and the progress of one search.

    Attributes:
        limit_s: The duration of the search, which may be infinite.
        cores: The number of child processes that run at once.
        passed: The number of runs that have passed so far.
        suspect: The run that the check is judging because it did not pass in a child process, if any.
        was_stopped: Whether the learner interrupted the search.
    """

    def __init__(self, limit_s: float, cores: int) -> None:
        self.limit_s = limit_s
        self.cores = cores
        self.passed = 0
        self.suspect: tuple[str, int] | None = None
        self.was_stopped = False
        self._began: float | None = None
        self._lock = threading.Lock()

    @property
    def elapsed_s(self) -> float:
        return 0.0 if self._began is None else time.monotonic() - self._began

    @property
    def summary(self) -> str:
        """The result of a search that has found nothing."""
        return f"the check passed, and {self.passed:,} further runs in {self.elapsed_s:.0f} s found no failure"

    def suspects(
        self, answer: Answer, trial: type, next_round: Callable[[], Runs]
    ) -> Generator[tuple[str, int], None, None]:
        """Yield each run that the caller must judge, until the time is up. Closing the generator ends all children."""
        self._began = time.monotonic()
        if answer.in_process:
            runs: Runs = []
            while self.elapsed_s < self.limit_s:
                runs = runs or next_round()
                yield runs.pop(0)
                self._count()
            return
        screened = copy.copy(answer)
        screened.children = []
        screened.interrupted = threading.Event()
        with ThreadPoolExecutor(self.cores, "check-search") as pool:

            def start(runs: Runs) -> Future[Runs]:
                return pool.submit(self._screen, screened, trial, runs or next_round())

            try:
                running = {start([]) for _ in range(self.cores)}
                while self.elapsed_s < self.limit_s:
                    if answer.interrupted.is_set():
                        raise Interrupted
                    finished, running = wait(running, POLL_INTERVAL_S, FIRST_COMPLETED)
                    for future in finished:
                        if remaining := future.result():
                            self.suspect = remaining[0]
                            yield self.suspect
                            self.suspect = None
                            self._count()
                        running.add(start(remaining[1:]))
            finally:
                screened.interrupted.set()

    def _screen(self, answer: Answer, trial: type, runs: Runs) -> Runs:
        """Simulate `runs` in a child process. Return the first that did not pass there, and those after it."""
        with Screening(answer, trial, runs, seed=0, processes=1) as screening:
            for index in range(len(runs)):
                if not screening.next_run_passed():
                    return runs[index:]
                self._count()
        return []

    def _count(self) -> None:
        with self._lock:
            self.passed += 1
