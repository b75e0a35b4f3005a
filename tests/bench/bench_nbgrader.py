"""Compare labsupport's marks and speed with nbgrader's, on the assignment that `nbgrader quickstart` generates.

The assignment is generated at run time, and labsupport gets its files unchanged, except for the notebooks' names. Each
grader releases it, and the same model-written answers go into both sets of released notebooks. No two learners have the
same code in any answer. A time covers the commands that lead from the submitted files to a table of marks. labsupport
uses its sandbox, and nbgrader gets one process per core.

``bench nbgrader/marks`` only compares the marks of six submissions. ``bench nbgrader/slow`` only grades a second
notebook, whose ten questions stand below a given cell of two seconds, with and without the tag skip-execution.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import nbformat

from labsupport.errors import LabBug, LearnerError
from tests.bench.peer_graders import autograde, run_peer
from tests.given import ROOT

ASSIGNMENT = "ps1"
NEW_NAMES = {"problem1.ipynb": "50_problem1.ipynb", "problem2.ipynb": "51_problem2.ipynb"}
LEARNERS = 100
QUICK_LEARNERS = 12
SPEEDUP = 10
SLOW_QUESTIONS = 10
SLOW_LEARNERS = 12
SLOW_CELL = "import time\n\ntime.sleep(2)"
SLOW_NAME = "60_slow.ipynb"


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


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield both graders' marks for each kind of submission, and then their rates for a class."""
    if part not in ("", "marks", "slow"):
        do = "run nbgrader, nbgrader/marks or nbgrader/slow"
        raise LearnerError(f"The benchmark nbgrader has no part {part}.", do=do)
    if part != "slow":
        yield from _quickstart_rows(quick, part)
    if part == "slow" or not (part or quick):
        yield from _slow_rows(tags=[])
        yield from _slow_rows(tags=["skip-execution"])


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
        if part:
            return
        size = QUICK_LEARNERS if quick else LEARNERS
        ours, theirs = _grade(folder, _class_of(range(len(KINDS), len(KINDS) + size)))
        same = len(ours.marks.items() & theirs.marks.items())
        yield {"case": "the same mark", "value": same, "unit": "learners", "goal": f"all {size}", "holds": same == size}
        rates = 60 * size / ours.elapsed_s, 60 * size / theirs.elapsed_s
        # In a small class, the time to start dominates.
        goal = (None, None) if quick else (f"at least {SPEEDUP} times the baseline", rates[0] >= SPEEDUP * rates[1])
        yield _row(f"a class of {size}, two notebooks each", *rates, "learners/min", *goal)


def _slow_rows(tags: list[str]) -> Iterator[dict]:
    """Yield the times for the notebook with a slow cell. Every third learner has one wrong answer."""
    label = f"a slow cell{', tagged' if tags else ''}"
    with tempfile.TemporaryDirectory(prefix="bench-nbgrader-") as name:
        folder = Path(name)
        ours = folder / "ours"
        theirs = folder / "theirs"
        for source in (ours / "solutions", theirs / "source" / ASSIGNMENT):
            source.mkdir(parents=True)
            nbformat.write(_slow_notebook(tags), source / SLOW_NAME)
        (theirs / "nbgrader_config.py").write_text("c = get_config()\nc.CourseDirectory.course_id = 'c'\n")
        run_peer(theirs, "nbgrader", "generate_assignment", ASSIGNMENT, "--create")
        started = time.monotonic()
        _labsupport("release", "--extra", ours)
        yield {"case": f"{label}: release", "value": time.monotonic() - started, "unit": "s"}

        deserved = {}
        for number in range(SLOW_LEARNERS):
            learner = f"learner{number:03}"
            wrong = None if number % 3 else number % SLOW_QUESTIONS
            deserved[learner] = SLOW_QUESTIONS - (wrong is not None)
            _answer_slow(ours / "lessons", folder / "submitted" / learner, learner, wrong)
            _answer_slow(theirs / "release" / ASSIGNMENT, theirs / "submitted" / learner / ASSIGNMENT, learner, wrong)
        our, their = _timed(folder, status=0)
    are_right = our.marks == their.marks == deserved
    case = f"{label}: grading {SLOW_LEARNERS} learners"
    yield _row(case, our.elapsed_s, their.elapsed_s, "s", "both give the deserved marks", are_right)


def _slow_notebook(tags: list[str]) -> nbformat.NotebookNode:
    def cell(source: str, **fields: object) -> nbformat.NotebookNode:
        defaults = {"schema_version": 3, "grade": False, "solution": False, "locked": False}
        return nbformat.v4.new_code_cell(source, metadata={"nbgrader": defaults | fields})

    cells = [nbformat.v4.new_code_cell(SLOW_CELL, metadata={"tags": tags})]
    for n in range(SLOW_QUESTIONS):
        solution = f"def plus_{n}(x):\n    ### BEGIN SOLUTION\n    return x + {n}\n    ### END SOLUTION"
        cells.append(cell(solution, grade_id=f"answer-{n}", solution=True))
        cells.append(cell(f"assert plus_{n}(5) == {5 + n}", grade_id=f"test-{n}", grade=True, points=1))
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    return nbformat.v4.new_notebook(cells=cells, metadata={"kernelspec": kernel})


def _answer_slow(released: Path, folder: Path, learner: str, wrong: int | None) -> None:
    notebook = nbformat.read(released / SLOW_NAME, 4)
    for n, cell in enumerate(cell for cell in notebook.cells if cell.source.startswith("def plus_")):
        cell.source = f"def plus_{n}({learner}):\n    return {learner} + {n + (n == wrong)}"
    folder.mkdir(parents=True)
    nbformat.write(notebook, folder / SLOW_NAME)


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


def _timed(folder: Path, status: int) -> tuple[Graded, Graded]:
    """Grade the submitted files with labsupport, which exits with `status`, and then with nbgrader."""
    options = ("--out", folder / "results", "--extra", folder / "ours", "--json")
    started = time.monotonic()
    report = _labsupport("grade", folder / "submitted", *options, "--allow-unsandboxed", status=status)
    between = time.monotonic()
    their_marks = autograde(folder / "theirs", ASSIGNMENT)
    ended = time.monotonic()
    return Graded(_marks_in(report), between - started), Graded(their_marks, ended - between)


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


def _labsupport(*words: str | Path, status: int = 0) -> str:
    done = subprocess.run([sys.executable, "-m", "labsupport", *words], cwd=ROOT, capture_output=True, text=True)
    if done.returncode != status or not done.stdout:
        raise LabBug(f"labsupport {words[0]} failed:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout
