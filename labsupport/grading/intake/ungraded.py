"""Recognize the primer and the tour, which are part of every course folder and have nothing to grade."""

from __future__ import annotations

import re
from collections.abc import Collection
from pathlib import PurePosixPath

from labsupport import locations
from labsupport.grading.assembly.notebooks import Defect, Unreadable
from labsupport.lessons import catalogue

STEMS = tuple(PurePosixPath(lesson.notebook).name for lesson in catalogue.UNGRADED)
# A file or folder with such a name is not named after a learner. Only a whole name counts, because
# "team_6_work_queues" is more likely a team's answer to lesson 12.
NAME = re.compile(rf"{locations.TOUR_FOLDER}|(?:{'|'.join(STEMS)})(?:-Copy\d*| - Copy| copy)?")


def refusal(ids: Collection[str], sources: Collection[str] = ()) -> Unreadable | None:
    """Return why a notebook is not graded, if the IDs or the sources of its cells show a task without points."""
    for lesson in catalogue.UNGRADED:
        if any(task.call in sources or f"x-{task.id.replace('.', '-')}" in ids for task in lesson.exercises):
            what = "the optional primer" if lesson is catalogue.PRIMER else "part of the tour"
            return Unreadable(f"the notebook is {what}, which has no graded exercises", Defect.UNGRADED)
    return None
