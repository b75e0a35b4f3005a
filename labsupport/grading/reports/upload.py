"""Shared parts of the LMS exports: the tables to write, and the scaling of marks to an assignment's maximum."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from labsupport.grading.policy.rules import Assignment
from labsupport.grading.reports.comments import Comment
from labsupport.grading.results import Export

MAX_NAMES_IN_MESSAGE = 5  # A message names at most this many learners.


class LmsMark(NamedTuple):
    """A mark that an LMS already has: its cell in the LMS's export, that cell's number, and the maximum there.

    Attributes:
        source: Differs when a later export of the LMS may show the effect of an upload.
        comment: The feedback beside the mark.
    """

    system: str
    text: str
    value: float | None
    maximum: float | None
    source: str = ""
    comment: str = ""


class Delivered(NamedTuple):
    """Whether the LMS already has a final mark, and the comments on it that the grader may have exported before.

    Attributes:
        is_revised: Whether another row for Moodle was exported with the same time. Moodle accepts only one of them.
        is_repeated: Whether the previous export had the same mark.
        is_replacing: Whether the instructor has just agreed that it replaces a mark which was entered in the LMS.
        is_typed: Whether the LMS has another term total, which was entered there and stays.
    """

    has_mark: bool = False
    comments: Sequence[Comment] = ()
    is_revised: bool = False
    is_repeated: bool = False
    is_replacing: bool = False
    is_typed: bool = False


Deliveries = Mapping[tuple[str, str], Delivered]  # The key is a learner's name and an assignment's.


@dataclasses.dataclass
class Upload:
    """The tables for one LMS, and what the instructor must know about them.

    Attributes:
        tables: The rows of each file to write, by file name.
        listed: The files that the instructor's overview page lists for upload.
        unresolved: The problems that keep marks from reaching the LMS until the instructor acts.
        unchanged: The tables that keep their files, because a new date would suggest that there is more to import.
    """

    tables: dict[str, list[list[str]]] = dataclasses.field(default_factory=dict)
    listed: list[Export] = dataclasses.field(default_factory=list)
    warnings: list[str] = dataclasses.field(default_factory=list)
    unresolved: list[str] = dataclasses.field(default_factory=list)
    unchanged: set[str] = dataclasses.field(default_factory=set)

    def factor(self, lesson: Assignment, maximum: float | None, system: str) -> float | None:
        """Return the factor that scales a lesson's points to the maximum of its assignment in the LMS.

        Return None if the two maximums differ and the instructor has not allowed scaling.

        Args:
            maximum: The assignment's maximum in the LMS, if it is known.
        """
        if maximum is None or maximum == lesson.points:
            return 1.0
        if lesson.rules.scale and lesson.points:
            return maximum / lesson.points
        # The marks in an exam's table are not scaled, so another maximum would change each learner's share.
        remedy = "" if lesson.rules.marks else f"set points = {maximum:g} for it in term.toml, or "
        self.unresolved.append(
            f"No marks for {named(lesson.number)} were exported to {system}: the assignment's maximum there is "
            f"{maximum:g}, but here it is worth {lesson.points}. Change the maximum in {system} and download the class "
            f"list again. To convert the marks instead, {remedy}pass --scale."
        )
        return None


def named(assignment: str) -> str:
    """Return how a message refers to an assignment: "lesson 01", but "week-01"."""
    return f"lesson {assignment}" if assignment.isdecimal() else assignment


def some(names: Sequence[str]) -> str:
    """Join the first few names for a message, and say how many more there are."""
    more = f" and {len(names) - MAX_NAMES_IN_MESSAGE} more" if len(names) > MAX_NAMES_IN_MESSAGE else ""
    return "; ".join(names[:MAX_NAMES_IN_MESSAGE]) + more
