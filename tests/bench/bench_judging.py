"""Measure the processor time of judging each reference solution as the grader does.

For a simulated exercise, the baseline is the same runs of the same cases in one process, so the ratio is the price of
keeping the answer out of the judge's process. ``bench judging/07.2,17`` takes some exercises and lessons.
"""

from __future__ import annotations

import contextlib
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import psutil

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import Run
from labsupport.errors import LabBug
from labsupport.notebook.answer_file import AnswerFile
from tests.bench.bench_answers import solutions
from tests.support.judging import Judge

GOALS = {"01.3": 3.0, "07.2": 3.0}
SEED = 1


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the processor time of each exercise, including its child processes and servers, and then the total."""
    wanted = tuple(GOALS) if quick and not part else tuple(part.split(","))
    total_s = 0.0
    with Judge() as judge:
        for exercise, given, solution in solutions():
            if not exercise.id.startswith(wanted):
                continue
            source = given + solution
            if not total_s:  # The first check waits for the zygote's imports.
                judge.verdict(exercise, Answer(exercise.takes, "source", b""), SEED, full=True)
            before_s = family_cpu_s()
            verdict = judge.verdict(exercise, Answer(exercise.takes, "source", source.encode()), SEED, full=True)
            used_s = family_cpu_s() - before_s
            if not verdict:
                raise LabBug(f"The reference solution of {exercise.id} did not pass: {verdict.summary}.")
            total_s += used_s
            row = {"case": exercise.id, "value": used_s, "unit": "s"}
            if goal := GOALS.get(exercise.id):
                direct_s = in_one_process_s(exercise, source)
                row |= {"baseline": "in one process", "baseline_value": direct_s}
                row |= {"goal": f"ratio ≤ {goal:g}", "holds": used_s <= goal * direct_s}
            yield row
    yield {"case": "total", "value": total_s, "unit": "s"}


def family_cpu_s() -> float:
    """Return the processor time of this process and its descendants, including those that have been waited for."""
    used_s = 0.0
    for process in [psutil.Process(), *psutil.Process().children(recursive=True)]:
        with contextlib.suppress(psutil.NoSuchProcess):
            used_s += sum(process.cpu_times()[:4])
    return used_s


def in_one_process_s(exercise: Exercise, source: str) -> float:
    """Return the processor time of the runs that grading makes, with the answer's classes in this process."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "solution.py")
        path.write_text(source, "utf-8")
        kinds = dict(zip(exercise.takes, AnswerFile(path).objects(exercise.takes), strict=True))
        check = exercise._checker
        run = Run(exercise, SEED, threading.Event(), lend=contextlib.nullcontext)
        before_s = time.process_time()
        check._play_all(kinds, run, check._plan(run))
        return time.process_time() - before_s
