"""The rules that turn verdicts into marks: assignments, deadlines, late penalties, groups and weights."""

from __future__ import annotations

import dataclasses
import datetime
import functools
import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from labsupport.checks.exercise import Lesson, total_points
from labsupport.instructor.grading import dates
from labsupport.lessons.catalogue import TOUR_TITLE, is_stop, lesson_of, name_of

DAY = datetime.timedelta(days=1)


class Lateness(NamedTuple):
    """Whether a submission is late, and the percentage that is deducted.

    Attributes:
        needs_time: Whether the deduction depends on a time of submission that is not known.
    """

    is_late: bool = False
    percent: float = 0.0
    needs_time: bool = False


@dataclasses.dataclass(frozen=True)
class Rules:
    """The settings of one assignment. Each field is a key of term.toml, whose template describes it."""

    partial: bool = False
    late_percent: float = 0.0
    late_percent_per_day: float = 0.0
    grace: datetime.timedelta = datetime.timedelta()
    cutoff: datetime.timedelta | None = None
    groups: bool | tuple[tuple[str, ...], ...] | None = None
    scale: bool = False
    due: datetime.datetime | None = None
    weight: float | None = None
    droppable: bool = True
    optional: tuple[str, ...] = ()
    canvas_column: str = ""
    lms_deducts: bool = False
    marks: str = ""
    points: float = 0
    seed_failures: str = "review"
    keep_due: bool = False
    lms_time_zone: datetime.tzinfo | None = None
    show_hidden_tests: bool = False

    @property
    def has_penalty(self) -> bool:
        """Whether late work can lose points."""
        return bool(self.late_percent or self.late_percent_per_day) or self.cutoff is not None

    def deadline(self, extension: datetime.datetime | datetime.timedelta | None) -> datetime.datetime | None:
        """Return a learner's deadline. An extension is a date or a duration to add, and never shortens it."""
        if isinstance(extension, datetime.timedelta):
            return self.due + extension if self.due else None
        return max(filter(None, [extension, self.due]), default=None)

    def lateness(
        self,
        time: datetime.datetime | None,
        is_flagged: bool,
        extension: datetime.datetime | datetime.timedelta | None = None,
    ) -> Lateness:
        """Return the lateness of a submission, from its time if possible, or else from the LMS's flag.

        Days are counted on the deadline's local clock, so a change to daylight saving time moves no boundary.
        """
        deadline = self.deadline(extension)
        if time and deadline:
            delay = time.astimezone(deadline.tzinfo) - deadline
            if delay <= self.grace:
                return Lateness()
            if self.cutoff is not None and delay > self.cutoff:
                return Lateness(True, 100.0)
            return Lateness(True, min(100.0, self.late_percent + self.late_percent_per_day * math.ceil(delay / DAY)))
        if not is_flagged:
            return Lateness()
        may_be_forgiven = self.late_percent and (self.grace or extension)
        needs_time = bool(self.late_percent_per_day or self.cutoff is not None or may_be_forgiven)
        # Without the time, this is the smallest deduction that late work can have.
        return Lateness(True, min(100.0, self.late_percent + self.late_percent_per_day), needs_time)


@dataclasses.dataclass(frozen=True)
class Assignment(Lesson):
    """The exercises that share one mark in the LMS: a lesson, some of its milestones, or several lessons.

    The reports treat it as a lesson whose number is the assignment's name. If a table supplies its marks
    (`Rules.marks`), it has no exercises.

    Attributes:
        is_assigned: False for a lesson that some learners submitted although term.toml does not list it.
    """

    name: str = ""
    rules: Rules = Rules()
    is_assigned: bool = True

    @property
    def heading(self) -> str:
        """Its name and title, such as "04 · NATS". The tour's title already contains its name."""
        return self.title if self.name in self.title.split() else f"{self.name} · {self.title}"

    @property
    def part_name(self) -> str:
        """What feedback calls one of an assignment's `parts`, such as "lesson 04" or "task T.3"."""
        number = min(self.parts)
        return f"task {min(self.ids)}" if is_stop(number) else f"lesson {number}"

    @classmethod
    def of(cls, name: str, lessons: Sequence[Lesson], rules: Rules, is_assigned: bool = True) -> Assignment:
        """Return the assignment that consists of all the exercises in `lessons`."""
        exercises = tuple(exercise for lesson in lessons for exercise in lesson.exercises)
        titles = {name_of(one.number): TOUR_TITLE if is_stop(one.number) else one.title for one in lessons}
        title = "; ".join(titles.values())
        notebook = lessons[0].notebook if name == lessons[0].number else name
        return cls(title, notebook, exercises, name=name, rules=rules, is_assigned=is_assigned)

    @property
    def number(self) -> str:
        return self.name

    @functools.cached_property
    def points(self) -> float:
        """The maximum: the one that term.toml sets, or else that of its exercises."""
        return self.rules.points or total_points(one for one in self.exercises if one.id not in self.rules.optional)

    @functools.cached_property
    def ids(self) -> frozenset[str]:
        """The IDs of its exercises."""
        return frozenset(exercise.id for exercise in self.exercises)

    @functools.cached_property
    def parts(self) -> dict[str, Assignment]:
        """Its exercises by lesson number. A learner submits one file for each part, whose points are not scaled."""
        numbers = dict.fromkeys(lesson_of(exercise.id) for exercise in self.exercises)
        exercises = {number: tuple(one for one in self.exercises if lesson_of(one.id) == number) for number in numbers}
        rules = dataclasses.replace(self.rules, points=0)
        return {number: dataclasses.replace(self, exercises=own, rules=rules) for number, own in exercises.items()}


@dataclasses.dataclass(frozen=True)
class Policy:
    """The contents of term.toml, whose template describes the keys.

    Attributes:
        defaults: The rules of an assignment that sets none of its own.
    """

    assignments: tuple[Assignment, ...] = ()
    defaults: Rules = Rules()
    time_zone: datetime.tzinfo | None = None
    drop_lowest: int = 0
    accept_changes: bool = False
    timeout: float = 300.0
    class_list: str = ""
    changes: str = ""
    extra: str = ""
    removed: Mapping[str, str] = dataclasses.field(default_factory=dict)
    date_order: str = ""

    def zone_of_lms(self, assignment: Assignment) -> datetime.tzinfo | None:
        """Return the zone in which the LMS shows an assignment's times. "Anywhere on Earth" is only for deadlines."""
        due = assignment.rules.due
        return self.time_zone or (due.tzinfo if due and due.tzinfo != dates.zone("AoE") else None)

    def weight(self, assignment: Assignment) -> float:
        """Return an assignment's weight in the term total."""
        if assignment.rules.weight is not None:
            return assignment.rules.weight
        return 1 if any(one.rules.weight for one in self.assignments) else assignment.points

    @property
    def lessons(self) -> set[str]:
        """The numbers of the lessons that belong to an assignment."""
        return {number for assignment in self.assignments for number in assignment.parts}
