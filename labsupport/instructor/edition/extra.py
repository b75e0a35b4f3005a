"""Generate the learners' notebooks for lessons that an instructor has added to the course."""

from __future__ import annotations

import ast
import dataclasses
from collections.abc import Iterator
from pathlib import Path

import nbformat

from labsupport.checks.exercise import Exercise, Lesson
from labsupport.checks.run import load_check
from labsupport.documents import conventions, conversion
from labsupport.errors import LabError, LearnerError
from labsupport.lessons import catalogue
from labsupport.questions.question import MAGIC, Question


def notebooks(checks: Path) -> dict[Path, str]:
    """Return the path and the text of the learners' notebook for each lesson in the folder `checks`.

    Raises:
        LearnerError: A solved notebook is missing or unreadable, its cells do not match the lesson's exercises, or an
            exercise could not be checked.
    """
    generated = {}
    for lesson in catalogue.lessons():
        if catalogue.notebook_folder(lesson) != checks.parent:
            continue
        path = catalogue.solved_notebook(lesson)
        try:
            solved = catalogue.solved_text(path)
            cells = nbformat.v4.reads(solved).cells
        except (OSError, ValueError, AttributeError) as error:
            raise LearnerError(
                f"The solved notebook {path} cannot be read: {error}", do="save the solved notebook under that name"
            ) from error
        _require_exercise_cells(lesson, list(filter(conversion.is_for_learners, cells)), path)
        folder = checks / f"l{lesson.notebook}"
        for exercise in lesson.exercises:
            _require_check(exercise, folder)
        _require_listed_misconceptions(lesson, folder)
        _refuse_hidden_tests(folder)
        generated[checks.parent / path.name] = conversion.generate(path)
    return generated


def _refuse_hidden_tests(folder: Path) -> None:
    """Raise `LearnerError` if a check marks tests as hidden, because learners receive its file unchanged."""
    for path in sorted(folder.rglob("[!.]*.py")):
        if objection := conventions.to_tests(path.read_text("utf-8", errors="replace")):
            raise LearnerError(
                f"{path} {objection.problem}.",
                cause="learners receive the whole file of a check",
                do="delete the markers, and anything that learners must not read",
            )


def _require_check(exercise: Exercise, folder: Path) -> None:
    """Raise `LearnerError` unless the exercise's check can be imported."""
    try:
        load_check(exercise)
    except LabError:
        raise
    except Exception as error:
        raise LearnerError(
            f"The check of exercise {exercise.id} cannot be loaded: {type(error).__name__}: {error}",
            cause=f"checked_by={exercise.checked_by!r} is wrong, or the module that it names has an error",
            do=f'for the class MyCheck in {folder / "my_check.py"}, write checked_by="labsupport.lessons.{folder.name}'
            '.my_check:MyCheck"',
        ) from error


def _require_listed_misconceptions(lesson: Lesson, folder: Path) -> None:
    """Raise `LearnerError` if a check names a misconception that none of the lesson's exercises lists.

    Running the check would reveal such a typo only when a learner makes that very mistake.
    """
    listed = sorted({name for exercise in lesson.exercises for name in exercise.misconceptions})
    for path in sorted(folder.rglob("[!.]*.py")):
        for name, line in _misconceptions_named_in(path):
            if name and name not in listed:
                raise LearnerError(
                    f"{path}, line {line}, names the misconception {name!r}, which lesson.py does not list.",
                    do=f"add it to the exercise, or use one of those that are listed: {', '.join(listed) or 'none'}",
                )


def _misconceptions_named_in(path: Path) -> Iterator[tuple[str, int]]:
    """Yield each ID that is written out in a ``misconception=`` argument in a Python file, with its line number."""
    try:
        tree = ast.parse(path.read_bytes())
    except SyntaxError:
        return  # No check imports this file, since all of them have been loaded.
    for node in ast.walk(tree):
        if isinstance(node, ast.keyword) and node.arg == "misconception":
            for literal in node.value.keys if isinstance(node.value, ast.Dict) else [node.value]:
                if isinstance(literal, ast.Constant) and isinstance(literal.value, str):
                    yield literal.value, literal.lineno


def _require_exercise_cells(lesson: Lesson, cells: list[nbformat.NotebookNode], path: Path) -> None:
    """Raise `LearnerError` unless the solved notebook has the required cells for each exercise.

    Each exercise needs an exercise cell with a marked solution, followed by a check cell.
    """
    questions = {one.id for one in lesson.exercises if isinstance(one, Question)}
    lesson = dataclasses.replace(lesson, exercises=tuple(one for one in lesson.exercises if one.id not in questions))
    found = []
    is_shared = False  # The latest exercise cell belongs to a question, but a full check may use it too.
    for cell in cells:
        tags = cell.metadata.get("tags", [])
        if "check" in tags and not MAGIC.match(cell.source):
            found += ["exercise", cell.source.strip()] if is_shared else [cell.source.strip()]
            is_shared = False
        elif "exercise" in tags:
            is_shared = not questions.isdisjoint(tags)
            found += [] if is_shared else ["exercise"]
            if catalogue.BEGIN not in cell.source:
                raise LearnerError(
                    f"An exercise cell of {path} does not mark its solution, so learners would receive it.",
                    do=f"put the solution between the lines {catalogue.BEGIN} and {catalogue.END}",
                )
    expected = [entry for exercise in lesson.exercises for entry in ("exercise", exercise.call)]
    if lesson.project_file:  # Only the first milestone of a project needs an exercise cell of its own.
        found[1:] = [entry for entry in found[1:] if entry != "exercise"]
        expected = ["exercise", *(exercise.call for exercise in lesson.exercises)]
    if found != expected:
        calls = ", ".join(exercise.call for exercise in lesson.exercises)
        raise LearnerError(
            f"The tagged cells of {path} do not match the lesson's exercises.",
            do=(
                "for each exercise, add a cell with the tag `exercise` and then one with the tag `check` that "
                f"contains only its call: {calls}; to drop an exercise, also remove it from lesson.py"
            ),
        )
