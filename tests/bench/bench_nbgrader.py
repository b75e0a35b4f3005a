"""Compare labsupport's marks and speed with nbgrader's, on the assignment that `nbgrader quickstart` generates.

The assignment is generated at run time, and labsupport gets its files unchanged, except for the notebooks' names. Each
grader releases it, and the same model-written answers go into both sets of released notebooks. No two learners have the
same code in any answer. A time covers the commands that lead from the submitted files to a table of marks. labsupport
uses its sandbox, and nbgrader gets one process per core.

The four notebooks of `ordinary_notebooks` follow, each with 12 and 60 learners, of whom every third has a wrong answer.
The last one is graded again for a weak class, in which every learner has three.
Processor time is that of the whole machine, which includes sandboxes and servers, so run nothing else meanwhile.

A part runs alone as ``bench nbgrader/PART``: ``marks`` compares the marks of six submissions, ``quickstart`` adds the
class, ``plain``, ``pandas``, ``redis`` and ``computing`` are the notebooks, ``weak`` is the weak class, and
``growth`` varies a notebook's length.
"""

from __future__ import annotations

import functools
import json
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import psutil

from labsupport.errors import LabBug, LearnerError
from tests.bench import ordinary_notebooks
from tests.bench.ordinary_notebooks import HOMEWORK, Homework
from tests.bench.peer_graders import autograde, run_peer
from tests.support.given import ROOT

ASSIGNMENT = "ps1"
NEW_NAMES = {"problem1.ipynb": "50_problem1.ipynb", "problem2.ipynb": "51_problem2.ipynb"}
LEARNERS = 100
QUICK_LEARNERS = 12
SPEEDUP = 10
CLASS_SIZES = (QUICK_LEARNERS, 60)
GROWTH_QUESTIONS = (10, 100)
PARTS = ("marks", "quickstart", *HOMEWORK, "growth")


class Work(NamedTuple):
    """One kind of submission: the bodies of its two functions, and the points that they deserve."""

    squares: str
    sum_of_squares: str
    points: float
    empties_tests: bool = False


GUARD = "if {n} <= 0:\n        raise ValueError({n})\n    "
SQUARES = "return [(k + 1) * (k + 1) for k in range({n})]"
OFF_BY_ONE = "return [k * k for k in range({n})]"
SUM = "values = squares({n})\n    return sum(values)"
FORMULA = "return {n} * ({n} + 1) * (2 * {n} + 1) // 6"
KINDS = {
    "right": Work(GUARD + SQUARES, SUM, 3),
    "accepts invalid input": Work(SQUARES, SUM, 2),
    "uses a formula instead of its first answer": Work(GUARD + SQUARES, FORMULA, 2.5),
    "off by one, with emptied test cells": Work(GUARD + OFF_BY_ONE, SUM, 1.5, empties_tests=True),
    "half finished": Work(SQUARES, "raise NotImplementedError()", 1),
    "a syntax error in the first answer": Work("return [{n}", FORMULA, 0.5),
}


class Graded(NamedTuple):
    marks: dict[str, float]
    elapsed_s: float
    processor_s: float


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield both graders' marks for each kind of submission, and then their rates for a class."""
    if part and part not in PARTS:
        raise LearnerError(f"The benchmark nbgrader has no part {part}.", do=f"choose one of {', '.join(PARTS)}")
    if part in ("", "marks", "quickstart"):
        yield from _quickstart_rows(quick, part)
    everything = not (part or quick)
    for name in HOMEWORK:
        if everything or part == name:
            yield from _homework_rows(name, CLASS_SIZES[:1] if quick else CLASS_SIZES)
    if everything or part == "growth":
        yield from _growth_rows()


def _quickstart_rows(quick: bool, part: str) -> Iterator[dict]:
    with tempfile.TemporaryDirectory(prefix="bench-nbgrader-") as name:
        folder = Path(name)
        _release(folder)
        learners = _class_of(range(len(KINDS)))
        ours, theirs = _grade(folder, learners)
        for learner, kind in learners.items():
            marks = ours.marks.get(learner, float("nan")), theirs.marks[learner]
            points = KINDS[kind].points
            yield _row(kind, *marks, "points", f"both give {points:g}", marks == (points, points))
        if part == "marks":
            return
        size = QUICK_LEARNERS if quick else LEARNERS
        ours, theirs = _grade(folder, _class_of(range(len(KINDS), len(KINDS) + size)))
        same = len(ours.marks.items() & theirs.marks.items())
        yield {"case": "the same mark", "value": same, "unit": "learners", "goal": f"all {size}", "holds": same == size}
        rates = 60 * size / ours.elapsed_s, 60 * size / theirs.elapsed_s
        # In a small class, the time to start dominates.
        goal = (None, None) if quick else (f"at least {SPEEDUP} times the baseline", rates[0] >= SPEEDUP * rates[1])
        yield _row(f"a class of {size}, two notebooks each", *rates, "learners/min", *goal)


def _homework_rows(name: str, sizes: Sequence[int]) -> Iterator[dict]:
    """Yield both graders' times for one notebook, for each size of class."""
    homework = HOMEWORK[name]
    python = ordinary_notebooks.python_with_pandas()
    for size in sizes:
        with tempfile.TemporaryDirectory(prefix="bench-nbgrader-") as temporary:
            folder = Path(temporary)
            _release_homework(homework, folder, python)
            deserved = {}
            for number in range(size):
                learner = f"learner{number:03}"
                wrong = homework.mistakes(number)
                deserved[learner] = homework.questions - len(wrong)
                for released, submitted in (
                    (folder / "ours/lessons", folder / "submitted" / learner),
                    (folder / "theirs/release" / ASSIGNMENT, folder / "theirs/submitted" / learner / ASSIGNMENT),
                ):
                    ordinary_notebooks.save_answered(homework, released, submitted, learner, wrong)
            ours, theirs = _timed(folder, status=0, python=python)
        case = f"{name}, {size} learners"
        goal = f"the deserved marks, and {homework.speedup:g} times as fast"
        holds = ours.marks == theirs.marks == deserved and homework.speedup * ours.elapsed_s <= theirs.elapsed_s
        yield _row(f"{case}: by the clock", ours.elapsed_s, theirs.elapsed_s, "s", goal, holds)
        yield _row(f"{case}: processor time", ours.processor_s, theirs.processor_s, "s", None, None)


def _release_homework(homework: Homework, folder: Path, python: Path) -> None:
    """Release a notebook in two courses, `theirs` and `ours`. nbgrader's kernel becomes `python`."""
    theirs = folder / "theirs"
    ordinary_notebooks.save_solved(homework, theirs / "source" / ASSIGNMENT)
    (theirs / "nbgrader_config.py").write_text("c = get_config()\nc.CourseDirectory.course_id = 'c'\n")
    kernel = {"argv": [str(python), "-m", "ipykernel_launcher", "-f", "{connection_file}"], "language": "python"}
    (theirs / "kernels/python3").mkdir(parents=True)
    (theirs / "kernels/python3/kernel.json").write_text(json.dumps(kernel | {"display_name": "Python 3"}))
    run_peer(theirs, "nbgrader", "generate_assignment", ASSIGNMENT, "--create")
    ordinary_notebooks.save_solved(homework, folder / "ours/solutions")
    _labsupport("release", "--extra", folder / "ours", python=python)


def _growth_rows() -> Iterator[dict]:
    """Yield labsupport's times for a class with right answers to few questions, and to many."""
    times = []
    for questions in GROWTH_QUESTIONS:
        homework = HOMEWORK["plain"]._replace(questions=questions)
        with tempfile.TemporaryDirectory(prefix="bench-nbgrader-") as temporary:
            folder = Path(temporary)
            ordinary_notebooks.save_solved(homework, folder / "ours/solutions")
            _labsupport("release", "--extra", folder / "ours")
            for learner in _class_of(range(QUICK_LEARNERS)):
                submitted = folder / "submitted" / learner
                ordinary_notebooks.save_answered(homework, folder / "ours/lessons", submitted, learner, wrong=())
            graded = _measured(functools.partial(_our_marks, folder, 0, Path(sys.executable)))
        times.append(graded.elapsed_s)
        is_linear = times[-1] / times[0] <= questions / GROWTH_QUESTIONS[0]
        yield {
            "case": f"{questions} questions, {QUICK_LEARNERS} learners",
            "value": graded.elapsed_s,
            "unit": "s",
            "goal": "full marks, in at most linear time",
            "holds": is_linear and list(graded.marks.values()) == [questions] * QUICK_LEARNERS,
        }


def _row(case: str, ours: float, theirs: float, unit: str, goal: str | None, holds: bool | None) -> dict:
    baseline = {"baseline": "nbgrader", "baseline_value": theirs}
    return {"case": case, "value": ours, "unit": unit, **baseline, "goal": goal, "holds": holds}


def _class_of(numbers: range) -> dict[str, str]:
    """Return each learner's kind of submission."""
    return {f"learner{number:03}": list(KINDS)[number % len(KINDS)] for number in numbers}


def _release(folder: Path) -> None:
    """Create and release the assignment in two courses, `theirs` and `ours`."""
    run_peer(folder, "nbgrader", "quickstart", "theirs")
    run_peer(folder / "theirs", "nbgrader", "generate_assignment", ASSIGNMENT)
    solutions = shutil.copytree(folder / "theirs/source" / ASSIGNMENT, folder / "ours/solutions")
    for old, new in NEW_NAMES.items():
        (solutions / old).rename(solutions / new)
    _labsupport("release", "--extra", folder / "ours")


def _grade(folder: Path, learners: dict[str, str]) -> tuple[Graded, Graded]:
    """Grade a class from scratch with labsupport, and then with nbgrader."""
    ours = folder / "ours"
    theirs = folder / "theirs"
    submitted = folder / "submitted"
    results = folder / "results"
    for earlier in (submitted, results, theirs / "submitted"):
        shutil.rmtree(earlier, ignore_errors=True)
    for learner, kind in learners.items():
        for old, new in NEW_NAMES.items():
            _submit(ours / "lessons" / new, submitted / learner, learner, KINDS[kind])
            released = theirs / "release" / ASSIGNMENT / old
            _submit(released, theirs / "submitted" / learner / ASSIGNMENT, learner, KINDS[kind])
    return _timed(folder, status=1)


def _timed(folder: Path, status: int, python: Path = Path(sys.executable)) -> tuple[Graded, Graded]:
    """Grade the submitted files with labsupport, which exits with `status`, and then with nbgrader."""
    ours = _measured(functools.partial(_our_marks, folder, status, python))
    return ours, _measured(functools.partial(autograde, folder / "theirs", ASSIGNMENT))


def _our_marks(folder: Path, status: int, python: Path) -> dict[str, float]:
    options = ("--out", folder / "results", "--extra", folder / "ours", "--json", "--allow-unsandboxed")
    return _marks_in(_labsupport("grade", folder / "submitted", *options, status=status, python=python))


def _measured(grade: Callable[[], dict[str, float]]) -> Graded:
    started = time.monotonic()
    used_s = _processor_s()
    marks = grade()
    return Graded(marks, time.monotonic() - started, _processor_s() - used_s)


def _processor_s() -> float:
    times = psutil.cpu_times()
    return times.user + times.nice + times.system


def _submit(released: Path, folder: Path, learner: str, work: Work) -> None:
    """Save a released notebook in `folder`, with answers whose parameter is named after the learner."""
    notebook = json.loads(released.read_text("utf-8"))
    for cell in notebook["cells"]:
        source = "".join(cell["source"])
        for function, body in (("squares", work.squares), ("sum_of_squares", work.sum_of_squares)):
            if source.startswith(f"def {function}("):
                cell["source"] = f"def {function}({learner}):\n    {body.format(n=learner)}"
        if cell["cell_type"] == "markdown" and "your answer here" in source.lower() and len(source) < 40:
            cell["source"] = f"This is the written answer of {learner}."
        if work.empties_tests and cell["cell_type"] == "code" and "assert" in source.lower():
            cell["source"] = "pass"
    folder.mkdir(parents=True, exist_ok=True)
    (folder / released.name).write_text(json.dumps(notebook), "utf-8")


def _marks_in(report: str) -> dict[str, float]:
    """Return each learner's automatic points. The written answers still await their marks, as they do in nbgrader."""
    return {one["learner"]: sum(paper["points"] for paper in one["lessons"]) for one in json.loads(report)["learners"]}


def _labsupport(*words: str | Path, status: int = 0, python: Path = Path(sys.executable)) -> str:
    done = subprocess.run([python, "-m", "labsupport", *words], cwd=ROOT, capture_output=True, text=True)
    if done.returncode != status or not done.stdout:
        raise LabBug(f"labsupport {words[0]} failed:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout
