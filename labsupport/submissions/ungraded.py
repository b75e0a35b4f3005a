"""Recognize the primer and the tour, which are part of every course folder even if they are not assigned."""

from __future__ import annotations

import re
from collections.abc import Collection
from pathlib import PurePosixPath

from labsupport import locations
from labsupport.checks.exercise import Lesson
from labsupport.lessons import catalogue
from labsupport.submissions.notebooks import Defect, Unreadable

STEMS = tuple(PurePosixPath(lesson.notebook).name for lesson in catalogue.UNGRADED)
# A file or folder with such a name is not named after a learner. Only a whole name counts, because
# "team_6_work_queues" is more likely a team's answer to lesson 12.
NAME = re.compile(rf"{locations.TOUR_FOLDER}|(?:{'|'.join(STEMS)})(?:-Copy\d*| - Copy| copy)?")
PACKED_TOUR = f"{catalogue.TOUR_NAME}_submission"  # `pack` gives its file this name.


def has_task(lesson: Lesson, ids: Collection[str], sources: Collection[str] = ()) -> bool:
    """Return whether the IDs or the sources of a notebook's cells show a task of the primer or of a stop."""
    return any(task.call in sources or f"x-{task.id.replace('.', '-')}" in ids for task in lesson.exercises)


def refusal(ids: Collection[str], sources: Collection[str] = ()) -> Unreadable | None:
    """Return why a notebook does not stand for a lesson, if its cells show the primer or the tour."""
    if has_task(catalogue.PRIMER, ids, sources):
        return Unreadable("the notebook is the optional primer, which has no graded exercises", Defect.UNGRADED)
    if any(has_task(stop, ids, sources) for stop in catalogue.TOUR):
        return Unreadable("the notebook is part of the tour, and is not assigned", Defect.UNGRADED)
    return None
