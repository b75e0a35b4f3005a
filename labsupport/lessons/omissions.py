"""Record which lessons and exercises an instructor has left out of this copy of the course.

``release`` writes the record into the package, so that it reaches every edition together with the checks. The complete
course has no such file.
"""

from __future__ import annotations

import dataclasses
import functools
import json
from pathlib import Path

from labsupport import locations
from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError

FILE = "labsupport/lessons/omitted.json"


@dataclasses.dataclass(frozen=True)
class Omissions:
    """The parts of the course that do not count.

    Attributes:
        lessons: The numbers of the lessons whose notebooks are not given out.
        deleted: The IDs of the exercises that were deleted from their notebooks.
        unassigned: The IDs of the exercises that remain as practice, because the term does not include them.
    """

    lessons: frozenset[str] = frozenset()
    deleted: frozenset[str] = frozenset()
    unassigned: frozenset[str] = frozenset()

    @property
    def exercises(self) -> frozenset[str]:
        return self.deleted | self.unassigned

    def applied_to(self, lesson: Lesson) -> Lesson:
        """Return `lesson` with only the exercises that count."""
        kept = tuple(one for one in lesson.exercises if one.id not in self.exercises)
        return lesson if len(kept) == len(lesson.exercises) else dataclasses.replace(lesson, exercises=kept)

    def text(self) -> str | None:
        """Return the text of the record, or None if nothing is left out."""
        fields = {name: sorted(ids) for name, ids in dataclasses.asdict(self).items() if ids}
        return json.dumps(fields, indent=1) + "\n" if fields else None


def read(course: Path) -> Omissions:
    """Return the record of the copy of the course in a folder."""
    path = course / FILE
    try:
        fields = json.loads(path.read_bytes()) if path.is_file() else {}
        return Omissions(**{name: frozenset(ids) for name, ids in fields.items()})
    except (ValueError, TypeError, AttributeError):
        raise LearnerError(
            f"{path} is damaged.", do="delete it, and run `release` as an instructor or `update` as a learner"
        ) from None


@functools.cache
def current() -> Omissions:
    """Return the record of the running package."""
    return read(locations.PACKAGE.parent)
