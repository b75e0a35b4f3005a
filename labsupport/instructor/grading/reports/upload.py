"""Shared parts of the LMS exports: the tables to write, and the scaling of marks to an assignment's maximum."""

from __future__ import annotations

import collections
import dataclasses
import functools
from collections.abc import Callable, Collection, Sequence

from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.instructor.grading.results import Difference, Status

MAX_NAMES_IN_MESSAGE = 5  # A message names at most this many learners.


@dataclasses.dataclass(frozen=True)
class Import:
    """One file for an LMS, with a row for each decided mark. `term.deliveries` chooses the rows that are written.

    Attributes:
        is_given: Whether the instructor has given its gradebook for this export. Otherwise nothing is written.
        render: Returns the file's table for some of the rows.
        advice: Returns what to do with a file that has this number of rows.
        skips_stale_rows: Whether the LMS ignores a row that has changed there since the gradebook was downloaded.
        absent: The learners who are on another class list, but not in the gradebook that the file is made for.
        stored: The table that an earlier export has left in the results folder.
    """

    assignment: str
    file: str
    is_given: bool
    rows: Sequence[Difference]
    render: Callable[[Sequence[Difference]], list[list[str]]]
    advice: Callable[[int], str]
    skips_stale_rows: bool = False
    absent: Collection[str] = ()
    stored: Sequence[Sequence[str]] = ()

    @property
    def written(self) -> list[Difference]:
        """The rows of this export."""
        return [row for row in self.rows if row.is_written]

    @functools.cached_property
    def stored_rows(self) -> list[Difference]:
        """The rows whose present cells are in the file that an earlier export has left in the results folder."""
        stored = set(map(tuple, self.stored))
        people = {cells[:2] for cells in stored}
        rows = [row for row in self.rows if tuple(row.cells[:2]) in people]
        # A file for Moodle may lack the column of the comments.
        return [row for row in rows if tuple(row.cells) in stored or tuple(self.render([row])[-1]) in stored]

    @property
    def was_imported(self) -> bool:
        """Whether the given gradebook has the marks of the earlier file, apart from what the instructor leaves."""
        is_shown = all(row.is_listed and row.is_delivered for row in self.stored_rows)
        return self.is_given and self._is_current and is_shown

    @property
    def _is_current(self) -> bool:
        """Whether there is an earlier file, and each of its rows would be written in the same way now."""
        return bool(self.stored_rows) and sorted(self.render(self.stored_rows)) == sorted(map(list, self.stored))

    @property
    def keeps_file(self) -> bool:
        """Whether the earlier file stays, because each of its rows is still right and the LMS may lack one of them."""
        if self.written or not self._is_current:
            return False
        compared = {row.status for row in self.stored_rows if self.is_given and row.is_listed}
        return compared in (set(), {Status.WRITTEN_BEFORE}, {Status.WRITTEN_BEFORE, Status.SAME})


@dataclasses.dataclass
class Upload:
    """The files for one LMS, and what the instructor must know about them.

    Attributes:
        unresolved: The problems that keep marks from reaching the LMS until the instructor acts.
        refused: The learner and the assignment of each single mark that `unresolved` explains.
    """

    system: str
    imports: list[Import] = dataclasses.field(default_factory=list)
    warnings: list[str] = dataclasses.field(default_factory=list)
    unresolved: list[str] = dataclasses.field(default_factory=list)
    refused: set[tuple[str, str]] = dataclasses.field(default_factory=set)

    def without_repeats(self, rows: Sequence[Difference]) -> list[Difference]:
        """Return the rows without those of a learner who has two, of which the LMS would keep an arbitrary one."""
        times = collections.Counter(row.key for row in rows)
        if repeated := [row.person for row in rows if times[row.key] > 1]:
            self.unresolved.append(
                f"These learners have two marks for {named(rows[0].assignment)}, so neither was exported to "
                f"{self.system}: {some(repeated)}. Remove the submission that should not count."
            )
        self.refused |= {(row.learner, row.assignment) for row in rows if times[row.key] > 1}
        return [row for row in rows if times[row.key] == 1]

    def factor(self, lesson: Assignment, maximum: float | None) -> float | None:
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
            f"No marks for {named(lesson.number)} were exported to {self.system}: the assignment's maximum there is "
            f"{maximum:g}, but here it is worth {lesson.points}. Change the maximum in {self.system} and download the "
            f"class list again. To convert the marks instead, {remedy}pass --scale."
        )
        return None


def named(assignment: str) -> str:
    """Return how a message refers to an assignment: "lesson 01", but "week-01"."""
    return f"lesson {assignment}" if assignment.isdecimal() else assignment


def some(names: Sequence[str]) -> str:
    """Join the first few names for a message, and say how many more there are."""
    more = f" and {len(names) - MAX_NAMES_IN_MESSAGE} more" if len(names) > MAX_NAMES_IN_MESSAGE else ""
    return "; ".join(names[:MAX_NAMES_IN_MESSAGE]) + more
