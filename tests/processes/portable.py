"""Judge a reference solution with 256 open files: ``python -m tests.processes.portable 13.1``.

With `LAB_PORTABLE=1`, this also takes away what macOS lacks, in case some code bypasses `processes.platforms`.
"""

from __future__ import annotations

import os
import resource
import sys
import time

from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check
from labsupport.node.verdict import Outcome
from labsupport.processes import platforms
from labsupport.view.cards import VerdictCard
from tests.bench.bench_answers import solutions

OPEN_FILES = 256  # This is the default of macOS.


def hide_proc(event: str, arguments: tuple) -> None:
    """Refuse access to /proc, except to libraries such as psutil, which have their own code for each platform."""
    is_proc = event in ("open", "os.listdir", "os.scandir") and str(arguments[0]).startswith("/proc")
    if is_proc and sys._getframe(1).f_globals["__name__"].startswith(("labsupport", "pathlib")):
        raise FileNotFoundError(arguments[0])


def main(exercise_id: str) -> int:
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (OPEN_FILES, hard_limit))
    if platforms.PORTABLE:
        sys.addaudithook(hide_proc)
        vars(os).pop("pidfd_open", None)
        vars(time).pop("pthread_getcpuclockid", None)
    exercise, given, solution = next(found for found in solutions() if found[0].id == exercise_id)
    answer = Answer(exercise.takes, "source", (given + solution).encode(), "solution.py")
    verdict = run_check(exercise, answer, seed=1, interactive=True)
    print(f"workers: {platforms.START_METHOD}\n{VerdictCard(verdict).text()}")
    return 0 if verdict.outcome is Outcome.PASS else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
