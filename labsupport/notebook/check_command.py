"""Run ``labsupport check`` and ``labsupport hint``, with which a learner works on a Python file in a terminal."""

from __future__ import annotations

import argparse
import json
from collections.abc import Sequence
from pathlib import Path

from labsupport import locations
from labsupport.checks.exercise import Exercise, Lesson
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome
from labsupport.notebook import hints, progress, report
from labsupport.notebook.attempt import SEED, Attempt, shell_command
from labsupport.notebook.cells import plan_search, run_attempt
from labsupport.questions.question import checked
from labsupport.view.cards import VerdictCard


def main(arguments: argparse.Namespace) -> int:
    """Check one exercise or all of a lesson. Return 0 if all pass, 1 if one does not, and 2 if a result is unknown."""
    lesson, exercises = _select(arguments.exercise)
    path = arguments.file or _project_file(lesson)
    if arguments.starter:
        write_starter(lesson, path)
        print(f"Wrote {path}. Edit it, and then check it with: {shell_command('check', exercises[0].id, str(path))}")
        return 0
    if arguments.report:
        report.require_replaceable(arguments.report)  # A search can take hours, so do not refuse only after it.
    if locations.find_working_folder():
        progress.use_course_record()
    if (arguments.stage, arguments.case, arguments.search) != (None, None, None):
        _require_one(exercises, "--stage, --case and --search apply")
    if arguments.search is None:
        seed = SEED if arguments.seed is None else arguments.seed
        attempts = [Attempt(one, str(path), seed, arguments.stage, arguments.case) for one in exercises]
    else:
        attempts = [plan_search(exercises[0], str(path), arguments.search, arguments.seed)]
    cards = _check_each(attempts)
    if arguments.report:
        report.write(arguments.report, path, cards)
        print(f"Wrote {arguments.report}.")
    if any(attempt.search and attempt.search.was_stopped for attempt in attempts):
        raise KeyboardInterrupt
    outcomes = {card.verdict.outcome for card in cards}
    if outcomes & {Outcome.FAIL, Outcome.NOT_STARTED}:
        return 1
    return 2 if Outcome.UNKNOWN in outcomes else 0


def hint(arguments: argparse.Namespace) -> int:
    """Print the next hint. The notebooks and the terminal share the count of the hints that have been seen."""
    _, exercises = _select(arguments.exercise)
    _require_one(exercises, "Hints belong")
    if locations.find_working_folder():
        progress.use_course_record()
    print(hints.reveal(exercises[0], arguments.rung, arguments.solution, in_terminal=True).text())
    return 0


def _select(name: str) -> tuple[Lesson, Sequence[Exercise]]:
    """Return the lesson and the exercises that an argument such as "17" or "17.2" stands for."""
    number, _, position = name.partition(".")
    ungraded = {task.id: lesson for lesson in catalogue.UNGRADED for task in lesson.exercises}
    if name in ungraded:
        return ungraded[name], [catalogue.find(name)]
    if name == catalogue.TOUR_NAME:
        return catalogue.TOUR[0], [task for stop in catalogue.TOUR for task in stop.exercises]
    if tasks := [task for task in ungraded if task.startswith(f"{number.upper()}.")]:
        raise LearnerError(f"There is no task {name}.", do=f"choose from {', '.join(tasks)}")
    number = number.zfill(2)
    if number not in {lesson.number for lesson in catalogue.lessons()}:
        catalogue.add_lessons_beside_notebook()
    lesson = catalogue.lesson(number)
    return lesson, [catalogue.find(f"{lesson.number}.{position}")] if position else checked(lesson) or lesson.exercises


def _require_one(exercises: Sequence[Exercise], subject: str) -> None:
    if len(exercises) != 1:
        names = ", ".join(exercise.id for exercise in exercises)
        raise LearnerError(f"{subject} to one exercise, not to a whole lesson.", do=f"choose from {names}")


def write_starter(lesson: Lesson, path: Path) -> None:
    """Write the code of a project's exercise cells to a new file.

    Raises:
        LearnerError: The lesson is not a project, or the file exists or cannot be written.
    """
    if not lesson.project_file:
        raise LearnerError(
            f"{catalogue.label(lesson)} is not a project, so it has no starter file.", do="use its notebook"
        )
    notebook = catalogue.notebook_folder(lesson) / f"{lesson.notebook}.ipynb"
    if not notebook.exists():
        raise catalogue.not_in_this_copy(lesson)
    cells = json.loads(notebook.read_text("utf-8"))["cells"]
    sources = ["".join(cell["source"]).strip() for cell in cells if "exercise" in cell["metadata"].get("tags", [])]
    try:
        with path.open("x", encoding="utf-8") as file:
            file.write("\n\n\n".join(sources) + "\n")
    except OSError as error:
        raise LearnerError(f"{path} was not written: {error.strerror}.", do="pass the path of a new file") from None


def _project_file(lesson: Lesson) -> Path:
    has_file = bool(lesson.project_file) and locations.course_file(lesson.project_file).exists()
    if catalogue.is_withheld(lesson) and not has_file:
        raise catalogue.not_in_this_copy(lesson)
    if not lesson.project_file:
        raise LearnerError(
            f"{catalogue.label(lesson)} is not a project, so it has no default file.",
            do="pass the Python file that defines your answer, or run the check cell in the notebook",
        )
    return locations.course_file(lesson.project_file)


def _check_each(attempts: Sequence[Attempt]) -> list[VerdictCard]:
    """Print each verdict as soon as it is known, and return all of them."""
    cards = []
    for attempt in attempts:
        cards.append(run_attempt(attempt))
        print(cards[-1].text(), end="\n\n", flush=True)
    if len(cards) > 1:
        print(f"{sum(map(bool, cards))} of {len(cards)} exercises passed.")
    return cards
