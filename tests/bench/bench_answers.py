"""Measure how often each stored answer gets its expected verdict over many seeds. Any other verdict is a defect.

The test suite judges a sample of the answers, once each. This benchmark judges all of them, and the reference solutions
in solutions/. ``bench answers/12.1`` selects one exercise, and ``--quick`` judges each answer once.
"""

from __future__ import annotations

import functools
import itertools
import json
import pathlib
from collections.abc import Iterator

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.lessons import catalogue
from labsupport.slicing import Program
from labsupport.statements import used
from tests.support.judging import Judge, answer_files, is_right, misconception, side_by_side, stored_answer

ROOT = pathlib.Path(__file__).resolve().parents[2]
RUNS, QUICK_RUNS = 20, 1


def solutions() -> Iterator[tuple[Exercise, str, str]]:
    """Yield each exercise, the code from earlier cells that its reference solution needs, and that solution."""
    for lesson in catalogue.lessons():
        cells = json.loads((ROOT / "solutions" / f"{lesson.notebook}.ipynb").read_text("utf-8"))["cells"]
        sources = {cell["id"]: "".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"}
        for exercise in lesson.exercises:
            if lesson.project_file:  # A project's exercise cells import everything that they need.
                parts = [sources[cell["id"]] for cell in cells if "exercise" in cell["metadata"].get("tags", [])]
                yield exercise, "", "\n\n".join(parts)
                continue
            cell_id = f"x-{exercise.id.replace('.', '-')}"
            yield exercise, _dependencies(sources, cell_id), sources[cell_id]


def answers() -> Iterator[tuple[Exercise, str, Answer, str | None]]:
    """Yield each answer as (exercise, name, answer, misconception). The misconception is None for a correct answer."""
    for exercise, given, solution in solutions():
        yield exercise, "solution", Answer(exercise.takes, "source", (given + solution).encode(), "solution.py"), None
        for path in answer_files(exercise.id):
            yield exercise, path.stem, stored_answer(exercise, path), misconception(path)


def _dependencies(sources: dict[str, str], cell_id: str) -> str:
    """Return the code from earlier cells that the cell `cell_id` depends on, selected as the grader does."""
    before = itertools.takewhile(lambda name: name != cell_id, sources)
    program = Program([sources[name] for name in before])
    needed = program.slice(used(sources[cell_id]), program.end)
    return "".join(f"{text}\n" for _, text in needed)


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield, for each answer, the number of runs with the expected verdict. Each run uses a different seed."""
    runs = QUICK_RUNS if quick else RUNS
    with side_by_side() as judge_all:
        for exercise, name, answer, mistake in answers():
            if not exercise.id.startswith(part):
                continue
            as_expected = sum(
                judge_all(functools.partial(gets_expected_verdict, exercise, answer, mistake), range(1, runs + 1))
            )
            yield {
                "case": f"{exercise.id} {name}",
                "value": as_expected,
                "unit": "expected verdicts",
                "baseline": "runs",
                "baseline_value": runs,
                "goal": "ratio = 1",
                "holds": as_expected == runs,
            }


def gets_expected_verdict(exercise: Exercise, answer: Answer, mistake: str | None, judge: Judge, seed: int) -> bool:
    fresh = Answer(answer.takes, answer.kind, answer.data, answer.name)
    return is_right(judge.verdict(exercise, fresh, seed), mistake)
