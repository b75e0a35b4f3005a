"""Fit a learners' edition to a term.toml: select its lessons, and label the exercises that it does not assign."""

from __future__ import annotations

import dataclasses
import datetime
from collections.abc import Mapping
from pathlib import Path

from labsupport.checks.exercise import Lesson
from labsupport.documents import conversion
from labsupport.documents.directions import OPTIONAL_DEPTH
from labsupport.documents.versions import source_of
from labsupport.errors import LearnerError
from labsupport.instructor.edition import navigation, planning
from labsupport.lessons import catalogue, omissions, route
from labsupport.questions.question import ends_at

NOTICE = "**Exercise {id} is not assigned in this term.** You can solve it for practice, but it earns no points."


@dataclasses.dataclass(frozen=True)
class Term:
    """The assignments of a class in order, and the IDs of their lessons' exercises that none of them includes.

    Attributes:
        solutions: The IDs of the exercises whose solutions the instructor hands out. See `handout`.
        leads_with_tour: Whether the instructor has chosen the tour. It matters only in a workshop without assignments.
        opens: When learners may have each assignment that states it. See `opening`.
        unopened: The IDs of the assigned exercises that the edition does not have yet.
    """

    assignments: tuple[route.Assignment, ...] = ()
    unassigned: frozenset[str] = frozenset()
    solutions: frozenset[str] = frozenset()
    leads_with_tour: bool = False
    opens: Mapping[str, datetime.datetime] = dataclasses.field(default_factory=dict)
    unopened: frozenset[str] = frozenset()


def of_edition(folder: Path) -> Term:
    """Return the term for which the edition in `folder` was built."""
    solutions = frozenset(catalogue.handed_out(folder))
    plan = Term(route.read(folder) or (), omissions.read(folder).unassigned, solutions, route.leads_with_tour(folder))
    return dataclasses.replace(plan, unopened=route.unopened(folder))


def read(path: Path) -> tuple[list[Lesson], Term]:
    """Return the lessons that a term file needs, and its term.

    Raises:
        LearnerError: The file is not a term file, or names something that the course lacks.
    """
    try:
        assignments = [route.Assignment(name, tuple(work)) for name, _, work, _ in planning.assignments(path) if work]
    except (OSError, ValueError) as error:
        raise LearnerError(
            f"{path} cannot be read as a term file: {error}", do="pass the term.toml of your results folder"
        ) from None
    work = {item for one in assignments for item in one.work}
    choices = catalogue.by_name([*catalogue.TOUR, *catalogue.given_lessons()])
    ids = {name: {one.id for lesson in own for one in lesson.exercises} for name, own in choices.items()}
    if unknown := work.difference(ids, *ids.values()):
        raise LearnerError(
            f"{path} assigns {', '.join(sorted(unknown))}, which the course does not have.",
            do="remove that from the file, or pass --extra if it is one of your own lessons",
        )
    names = [name for name in choices if name in work or ids[name] & work]
    lessons = [lesson for name in names for lesson in choices[name]]
    unassigned = frozenset(one for name in names if name not in work for one in ids[name]) - work
    return lessons, Term(tuple(assignments), unassigned)


def extra_folder(path: Path) -> Path | None:
    """Return the folder of an instructor's own lessons that a term file names. `read` reports a damaged file."""
    import tomlkit.exceptions  # The grading processes load this module without needing it.

    try:
        extra = tomlkit.parse(path.read_text("utf-8-sig")).unwrap().get("extra")
    except (OSError, ValueError, tomlkit.exceptions.TOMLKitError):
        return None
    return (path.parent / extra).resolve() if isinstance(extra, str) and extra else None


def label_exercises(cells: list[navigation.Cell], lesson: Lesson, term: Term) -> None:
    """Put a notice above the statement of each unassigned exercise, and stop calling the assigned ones optional."""
    for exercise in lesson.exercises:
        starts = (conversion.states(cell, exercise.id) or ends_at(exercise, cell) for cell in cells)
        if exercise.id in term.unassigned:
            cell_id = f"unassigned-{exercise.id.replace('.', '-')}"
            cells.insert(list(starts).index(True), navigation.markdown_cell(cell_id, NOTICE.format(id=exercise.id)))
        elif any(exercise.id in one.exercises_in(lesson) for one in term.assignments):
            for cell in cells:
                if conversion.states(cell, exercise.id):
                    cell["source"] = OPTIONAL_DEPTH.sub("", source_of(cell))
