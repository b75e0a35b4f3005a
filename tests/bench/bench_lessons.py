"""Measure how often a lesson's test passes: the notebook shows the output that it promises, and its solutions pass.

``bench lessons/05`` selects one lesson. The output of each failed run is printed to standard error.
"""

from __future__ import annotations

import functools
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from labsupport.lessons import catalogue
from labsupport.processes.owned import OwnedProcess

ROOT = Path(__file__).resolve().parents[2]
TEST = "tests/lessons/test_lessons.py::test_a_lesson_runs_as_it_is_given_out_and_then_its_solutions_pass"
RUNS, QUICK_RUNS, CONCURRENT_RUNS = 20, 2, 4


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield, for each lesson, the number of runs that passed."""
    runs = QUICK_RUNS if quick else RUNS
    for lesson in catalogue.lessons():
        if not lesson.notebook.startswith(part):
            continue
        with ThreadPoolExecutor(CONCURRENT_RUNS) as pool:
            passed = sum(pool.map(functools.partial(run_passes, lesson.notebook), range(runs)))
        yield {
            "case": lesson.notebook,
            "value": passed,
            "unit": "passed",
            "baseline": "runs",
            "baseline_value": runs,
            "goal": "ratio = 1",
            "holds": passed == runs,
        }


def run_passes(notebook: str, number: int) -> bool:
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", f"{TEST}[{notebook}]"]
    run = OwnedProcess(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    output, _ = run.communicate()
    if run.returncode != 0:
        print(f"    run {number + 1}: {output}", file=sys.stderr, flush=True)
    return run.returncode == 0
