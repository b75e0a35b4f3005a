"""Fit a learners' edition to a term.toml: select its lessons, and label the exercises that it does not assign."""

from __future__ import annotations

import json
from collections.abc import Collection
from pathlib import Path

from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.publish import conversion, planning
from labsupport.publish.versions import source_of

NOTICE = "**Exercise {id} is not assigned in this term.** You can solve it for practice, but it earns no points."


def read(path: Path) -> tuple[list[Lesson], frozenset[str]]:
    """Return the lessons of a term, and the IDs of their exercises that no assignment includes.

    Raises:
        LearnerError: The file is not a term file, or names something that the course lacks.
    """
    try:
        work = {item for _, items, _ in planning.assignments(path) for item in items}
    except (OSError, ValueError) as error:
        raise LearnerError(
            f"{path} cannot be read as a term file: {error}", do="pass the term.toml of your results folder"
        ) from None
    names = [(one, {one.number, *(exercise.id for exercise in one.exercises)}) for one in catalogue.given_lessons()]
    if unknown := work.difference(*(own for _, own in names)):
        raise LearnerError(
            f"{path} assigns {', '.join(sorted(unknown))}, which the course does not have.",
            do="remove that from the file, or pass --extra if it is one of your own lessons",
        )
    lessons = [lesson for lesson, own in names if own & work]
    return lessons, frozenset(one.id for each in lessons if each.number not in work for one in each.exercises) - work


def with_notices(notebook: bytes, lesson: Lesson, unassigned: Collection[str]) -> bytes:
    """Return a learners' notebook with a notice above the statement of each unassigned exercise."""
    exercises = [one for one in lesson.exercises if one.id in unassigned]
    if not exercises:
        return notebook
    content = json.loads(notebook)
    cells = content["cells"]
    for exercise in exercises:
        starts = (conversion.states(cell, exercise.id) or source_of(cell).strip() == exercise.call for cell in cells)
        notice = {
            "cell_type": "markdown",
            "id": f"unassigned-{exercise.id.replace('.', '-')}",
            "metadata": {},
            "source": NOTICE.format(id=exercise.id),
        }
        cells.insert(list(starts).index(True), notice)
    return conversion.learners_text(json.dumps(content)).encode()
