"""Put the exercises in the order in which a class takes them.

``release`` records the term in a class's edition, and writes the edition's links from the same `visits` that
``progress`` and ``lab`` follow. The complete course has no record, and takes its lessons by number.
"""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Collection, Sequence
from pathlib import Path
from urllib.parse import quote

from labsupport import locations
from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError
from labsupport.lessons.catalogue import name_of

FILE = "labsupport/lessons/route.json"
OPENING_LESSON = "00"


@dataclasses.dataclass(frozen=True)
class Assignment:
    """An assignment of a term. Each item of its `work` is a lesson's number, "tour" or an exercise's ID.

    `due` is the whole class's deadline as learners read it, or "" if it has none.
    """

    name: str
    work: tuple[str, ...]
    due: str = ""

    @property
    def label(self) -> str:
        """The assignment's name, with its deadline."""
        return f"{self.name} (due {self.due})" if self.due else self.name

    def exercises_in(self, lesson: Lesson) -> list[str]:
        """Return the IDs of the exercises that this assignment takes from a lesson, in the notebook's order."""
        return [one.id for one in lesson.exercises if name_of(lesson.number) in self.work or one.id in self.work]


@dataclasses.dataclass
class Visit:
    """A stretch of one notebook, which the learner reads without leaving it.

    Attributes:
        resume_cell: The ID of the cell at which the learner returns to a lesson, or "" to begin at its top.
    """

    lesson: Lesson
    exercises: list[str]
    resume_cell: str = ""

    @property
    def address(self) -> str:
        """The URL at which the visit begins, relative to lessons/."""
        notebook = quote(f"{self.lesson.notebook}.ipynb")
        return f"{notebook}#cell-id={self.resume_cell}" if self.resume_cell else notebook


def visits(lessons: Sequence[Lesson], term: Sequence[Assignment]) -> list[Visit]:
    """Return the route through all exercises of `lessons`.

    Lessons outside the term follow it, except for the opening lesson, which explains how to use the others.
    """
    numbered = {lesson.number: lesson for lesson in lessons}
    order = [
        (number, exercise)
        for assignment in term
        for item in assignment.work
        if (number := item.partition(".")[0]) in numbered
        for exercise in assignment.exercises_in(numbered[number])
    ]
    others = [(each.number, one.id) for each in lessons for one in each.exercises if (each.number, one.id) not in order]
    opening = [(number, exercise) for number, exercise in others if number == OPENING_LESSON]
    found: list[Visit] = []
    for number, exercise in dict.fromkeys([*opening, *order, *others]):
        lesson = numbered[number]
        ids = [one.id for one in lesson.exercises]
        above = ids[: ids.index(exercise)]
        if above and found and found[-1].exercises[-1] == above[-1]:
            found[-1].exercises.append(exercise)
        elif above and any(visit.lesson is lesson for visit in found):
            found.append(Visit(lesson, [exercise], f"resume-{exercise.replace('.', '-')}"))
        else:
            found.append(Visit(lesson, [exercise]))
    return found


def text(term: Sequence[Assignment], leads_with_tour: bool = False, unopened: Collection[str] = ()) -> str:
    """Return the text of the record."""
    record = {"assignments": [dataclasses.asdict(one) for one in term], "leads_with_tour": leads_with_tour}
    return json.dumps(record | ({"unopened": sorted(unopened)} if unopened else {}), indent=1) + "\n"


def unopened(course: Path) -> frozenset[str]:
    """Return the IDs of the exercises that an edition's term assigns, and that the edition does not have yet."""
    if read(course) is None:
        return frozenset()
    return frozenset(json.loads((course / FILE).read_bytes()).get("unopened", ()))


def leads_with_tour(course: Path = locations.PACKAGE.parent) -> bool:
    """Return whether an edition without a term assigns the tour, before any notebooks of the instructor's questions."""
    return read(course) == () and bool(json.loads((course / FILE).read_bytes()).get("leads_with_tour"))


def read(course: Path) -> tuple[Assignment, ...] | None:
    """Return the term of the class's edition in a folder, or None for any other copy of the course.

    The term is empty if the instructor has only chosen lessons.
    """
    path = course / FILE
    if not path.is_file():
        return None
    try:
        assignments = json.loads(path.read_bytes())["assignments"]
        return tuple(
            Assignment(str(one["name"]), tuple(map(str, one["work"])), str(one.get("due", ""))) for one in assignments
        )
    except (ValueError, TypeError, KeyError):
        raise LearnerError(
            f"{path} is damaged.",
            do="delete it, and run `release` with --term as an instructor or `update` as a learner",
        ) from None


def current() -> tuple[Assignment, ...] | None:
    """Return the term of the running package, as `read` does."""
    return read(locations.PACKAGE.parent)
