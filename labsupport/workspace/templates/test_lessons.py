"""Run the checks in your notebooks with pytest and testbook. The notebook files are not changed.

    python -m pytest test_lessons.py                        every exercise that you have started
    python -m pytest test_lessons.py -k 02.1                one exercise
    LAB_REQUIRED="00 01" python -m pytest test_lessons.py   every exercise of these lessons, started or not

Each lesson runs in its own kernel, from its first cell down to the check.
"""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import nbformat
import pytest
from testbook import testbook

from labsupport import Outcome, check_file, locations
from labsupport.checks.exercise import Exercise, Lesson
from labsupport.lessons import catalogue

LESSONS = Path(__file__).resolve().parent / "lessons"
REQUIRED = os.environ.get("LAB_REQUIRED", "").replace(",", " ").split()
RELEASED = [one for one in catalogue.lessons() if (locations.COURSE / "lessons" / f"{one.notebook}.ipynb").exists()]
SELECTED = [catalogue.lesson(number) for number in REQUIRED] or RELEASED
CELL_TIMEOUT_S = 600


class RunningLesson:
    """A lesson's notebook in a kernel, run from the top as far as the tests have needed."""

    def __init__(self, lesson: Lesson, book: Any) -> None:
        self.lesson = lesson
        self.book = book
        self.next_cell = 0
        self.errors: list[str] = []

    def check(self, exercise: Exercise) -> str:
        """Run the cells down to an exercise's check, and return the verdict as text."""
        call = re.compile(rf"""^check\(\s*["']{re.escape(exercise.id)}["']""", re.MULTILINE)
        cells = self.book.nb.cells
        found = [index for index, cell in enumerate(cells) if cell.cell_type == "code" and call.search(cell.source)]
        if not found:
            pytest.fail(f"The notebook has no cell that calls {exercise.call}.", pytrace=False)
        for index in range(self.next_cell, found[-1]):
            self.run(index)
        self.next_cell = max(self.next_cell, found[-1] + 1)
        verdict = self.run(found[-1])
        if f"UNKNOWN {exercise.id}" in verdict:  # The machine was too busy, which says nothing about the answer.
            verdict = self.run(found[-1])
        return verdict

    def run(self, index: int) -> str:
        """Run one cell and return its text output. An error is noted, because later cells may not depend on it."""
        cell = self.book.nb.cells[index]
        self.book.execute_cell(index)
        outputs = cell.get("outputs", [])
        for output in outputs:
            if output.output_type == "error":
                self.errors.append(f"Cell {cell.get('id', index)} raised {output.ename}: {output.evalue}")
        return "\n".join(output.get("data", {}).get("text/plain", "") for output in outputs)


class Kernels(contextlib.ExitStack):
    """Keeps one lesson running at a time, so that its servers stop before those of the next lesson start."""

    running: RunningLesson | None = None

    def of(self, lesson: Lesson) -> RunningLesson:
        """Return the running lesson, and start its kernel if necessary."""
        if self.running is None or self.running.lesson is not lesson:
            self.close()
            book = testbook(
                read_notebook(LESSONS, lesson),
                execute=False,
                allow_errors=True,
                timeout=CELL_TIMEOUT_S,
                interrupt_on_timeout=True,
                kernel_name="python3",
                shutdown_kernel="immediate",
                resources={"metadata": {"path": str(LESSONS)}},
                extra_arguments=["--log-level=ERROR"],
            )
            self.running = RunningLesson(lesson, self.enter_context(book))
        return self.running


@pytest.fixture(scope="module")
def kernels(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kernels]:
    with pytest.MonkeyPatch.context() as patch, Kernels() as started:
        patch.setenv("JUPYTER_PREFER_ENV_PATH", "1")
        patch.setenv("LAB_PROGRESS_FILE", str(tmp_path_factory.mktemp("progress") / "progress.jsonl"))
        yield started


def read_notebook(folder: Path, lesson: Lesson) -> Any:
    return nbformat.read(folder / f"{lesson.notebook}.ipynb", as_version=4)


def exercise_source(folder: Path, lesson: Lesson, exercise: Exercise) -> list[str]:
    """Return the code of an exercise's cell, or of all exercise cells if the lesson is a project."""
    cell_id = f"x-{lesson.number}.*" if lesson.project_file else f"x-{exercise.id.replace('.', '-')}"
    cells = read_notebook(folder, lesson).cells
    return [cell.source.strip() for cell in cells if re.fullmatch(cell_id, cell.get("id", ""))]


def project_file(lesson: Lesson, exercise: Exercise) -> Path | None:
    """Return the Python file with your answer to a milestone, if there is one in lessons/ or beside this file."""
    paths = (folder / lesson.project_file for folder in (LESSONS, LESSONS.parent))
    files = [path for path in paths if path.is_file()]
    # A file that has the project's name may be a helper module of another lesson.
    pattern = re.compile(rf"\b{exercise.takes[0]}\b|import \*")
    return next((path for path in files if pattern.search(path.read_text("utf-8", "replace"))), None)


@pytest.mark.parametrize(
    ("lesson", "exercise"),
    [pytest.param(lesson, exercise, id=exercise.id) for lesson in SELECTED for exercise in lesson.exercises],
)
def test_exercise(lesson: Lesson, exercise: Exercise, kernels: Kernels) -> None:
    stub = exercise_source(locations.COURSE / "lessons", lesson, exercise)
    is_notebook_started = exercise_source(LESSONS, lesson, exercise) != stub
    if path := project_file(lesson, exercise):
        card = check_file(exercise.id, path)
        if card.verdict.outcome is Outcome.UNKNOWN:  # The machine was too busy, which says nothing about the answer.
            card = check_file(exercise.id, path)
        if card:
            return
        # As in grading, the answer in the notebook counts if it is the better one.
        if not is_notebook_started and card.verdict.outcome is not Outcome.NOT_STARTED:
            pytest.fail(card.text(), pytrace=False)
    if not REQUIRED and not is_notebook_started:
        pytest.skip("not started")
    running = kernels.of(lesson)
    verdict = running.check(exercise)
    if not re.search(rf"^PASS {re.escape(exercise.id)}\b", verdict, re.MULTILINE):
        pytest.fail("\n".join([verdict, *running.errors]), pytrace=False)
