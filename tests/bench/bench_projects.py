"""Measure the processor time that a project's milestone check takes to reject each stored wrong answer.

Each answer is checked as a learner's own check would be. The time includes
the child processes and the shrinking of a random run. ``bench projects/17.2,19`` takes any exercises and lessons, and
``--quick`` takes one answer per exercise.
"""

from __future__ import annotations

import os
import pathlib
import statistics
from collections.abc import Iterator

from labsupport.checks.exercise import Exercise
from labsupport.checks.run import run_check
from labsupport.errors import LabBug
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome
from tests.support.judging import answer_files, misconception, stored_answer

LIMIT_S = 20.0
SEED = 1


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the time of each milestone's slowest wrong answer, with the median answer as the baseline."""
    lessons = catalogue.lessons()
    wanted = tuple(part.split(",") if part else (lesson.number for lesson in lessons if lesson.project_file))
    for exercise in (exercise for lesson in lessons for exercise in lesson.exercises):
        paths = [path for path in answer_files(exercise.id) if misconception(path) is not None]
        if not paths or not exercise.id.startswith(wanted):
            continue
        times_s = {path.stem: time_to_reject_s(exercise, path) for path in (paths[:1] if quick else paths)}
        slowest = max(times_s, key=times_s.__getitem__)
        yield {
            "case": f"{exercise.id}, the slowest of {len(times_s)} wrong answers ({slowest})",
            "value": round(times_s[slowest], 2),
            "unit": "s of processor time",
            "baseline": "the median answer",
            "baseline_value": round(statistics.median(times_s.values()), 2),
            "goal": f"within {LIMIT_S:g} s",
            "holds": times_s[slowest] <= LIMIT_S,
        }


def time_to_reject_s(exercise: Exercise, path: pathlib.Path) -> float:
    """Check a wrong answer, and return the processor time that this took."""
    before_s = processor_time_s()
    verdict = run_check(exercise, stored_answer(exercise, path), seed=SEED, interactive=True)
    if verdict.outcome is Outcome.FAIL:
        return processor_time_s() - before_s
    raise LabBug(f"The wrong answer {path} got the verdict {verdict.outcome.value}: {verdict.summary}")


def processor_time_s() -> float:
    """Return the processor time of this process and of the children that it has waited for."""
    times = os.times()
    return times.user + times.system + times.children_user + times.children_system
