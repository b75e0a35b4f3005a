"""The results of grading a class: marks by learner, lesson and exercise, and what the instructor must decide."""

from __future__ import annotations

import collections
import dataclasses
import datetime
import enum
import functools
import re
from collections.abc import Sequence
from typing import Any, NamedTuple

from labsupport import formats
from labsupport.checks.exercise import Exercise, Lesson, total_points
from labsupport.instructor.grading.assembly.similarity import Group
from labsupport.instructor.grading.bases import Standing
from labsupport.instructor.grading.decisions import Edit
from labsupport.instructor.grading.intake.instructor import Adjustment, Key
from labsupport.instructor.grading.intake.roster import Entry
from labsupport.instructor.grading.intake.submissions import HandIn
from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.lessons.catalogue import STOP_OF_TASK
from labsupport.node.verdict import Outcome, Verdict
from labsupport.questions.question import BY_HAND
from labsupport.submissions.reasons import Kind, Reason, about
from labsupport.submissions.written import WrittenAnswer

# Report files are named after learners. Such a name is cut to this many bytes, not counting the extension.
MAX_FILE_NAME_BYTES = 230
NO_MARK = "no mark"
NOT_LISTED = "not on the latest class list"


class Proposal(NamedTuple):
    """Other points for an answer, which one of the instructor's marks suggests.

    Attributes:
        key, given: The line with that mark, and its value.
        earned: What the marked answer earns, or after a regrade what it earned before. It is negative if not known.
        points: What this answer would get.
        label: The version that has the marked answer, unless that no longer counts.
    """

    kind: Kind
    key: Key
    given: float
    earned: float
    points: float
    label: str = ""


class Choice(NamedTuple):
    """One answer to a `Question`: the text on its button, and the decision that it stores."""

    label: str
    edit: Edit


class Question(NamedTuple):
    """Asks whether an earlier decision holds for the present work. See `grading.resubmissions`.

    Attributes:
        scope: The exercise or the assignment.
        version: The work that has the answer in question, or an empty string.
    """

    reason: Reason
    scope: str
    version: str
    keep: Choice
    drop: Choice


@dataclasses.dataclass(frozen=True)
class Mark:
    """One learner's result for one exercise.

    Args:
        problems: Warnings for the instructor, one line each.
        code: The learner's code.
        partial: Whether an answer that does not pass earns `Verdict.credit`.
        change: The instructor's change.
        review: Why the instructor must review this mark although it has a verdict, or an empty string.
        is_waived: Whether the exercise does not count, because the learner's release lacked it.
        carried: The points that it earned in the results of an earlier release, which kept no test cases.
        has_other_tests: Whether the learner's notebook has other tests for this question than the instructor's.
        answer: It is equal for those of one learner's versions that have the same answer to the exercise.
        written: The answer to a written question, even a blank one. Its `digest` says whether two are the same.
        hidden_failure: The failed hidden test with its values, but only if term.toml lets learners see it.
        proposal: See `resubmissions.proposal`.
    """

    exercise: Exercise
    verdict: Verdict
    problems: tuple[str, ...] = ()
    code: str = ""
    partial: bool = False
    change: Adjustment = dataclasses.field(default_factory=Adjustment)
    review: str = ""
    is_waived: bool = False
    carried: float = 0.0
    has_other_tests: bool = False
    answer: int = dataclasses.field(default=0, compare=False)
    written: WrittenAnswer | None = None
    hidden_failure: Verdict | None = None
    proposal: Proposal | None = None

    @property
    def is_by_hand(self) -> bool:
        """Whether this is a written answer, which only the instructor can mark."""
        return self.verdict.outcome is Outcome.UNKNOWN and self.verdict.summary == BY_HAND

    @property
    def is_unmarked(self) -> bool:
        """Whether this is a written answer that still needs its mark."""
        return self.is_by_hand and not (self.is_decided or self.is_excused)

    @property
    def is_decided(self) -> bool:
        """Whether the instructor has decided on this answer. A confirmation does not mark a written one."""
        return self.change.settles and (not self.is_by_hand or bool(self.change.award or self.change.excused))

    @property
    def is_undecided(self) -> bool:
        """Whether this answer's points depend on a decision that the instructor has yet to make."""
        return self.is_unmarked or (bool(self.open) and not self.change.settles)

    @property
    def is_excused(self) -> bool:
        """Whether the exercise does not count for this learner."""
        return self.is_waived or self.change.excused

    @functools.cached_property
    def earned(self) -> float:
        """The points that the answer earned, before any manual change by the instructor."""
        if self.verdict:
            return self.exercise.points
        if self.carried and self.partial:
            return _plain(self.carried)
        part = self.verdict.credit if self.partial else self.verdict.score
        return _plain(self.exercise.points * part)

    @property
    def awarded(self) -> float:
        """The points that the late penalty applies to: the instructor's mark, or else the earned points."""
        return self.earned if self.change.mark is None else _plain(self.change.mark)

    @functools.cached_property
    def points(self) -> float:
        return _plain(max(0.0, self.awarded + self.change.points))

    @property
    def lines(self) -> tuple[str, ...]:
        """The warnings about this exercise."""
        unknown = self.verdict.outcome is Outcome.UNKNOWN and not self.is_by_hand
        return (*self.problems, *([about("could not be graded", self.verdict.summary)] if unknown else []))

    @property
    def open(self) -> str:
        """Why this mark needs the instructor's decision, or an empty string."""
        return self.verdict.summary if self.verdict.outcome is Outcome.UNKNOWN else self.review

    def as_json(self) -> dict[str, Any]:
        verdict = self.verdict
        fields = {"verdict": verdict.outcome.value, "points": self.points, "misconception": verdict.misconception}
        optional = {"review": self.review, "waived": self.is_excused}
        stated = {name: value for name, value in optional.items() if value}
        return {"id": self.exercise.id, **fields, "message": verdict.summary, **stated, **_given(self.change)}


@dataclasses.dataclass(frozen=True)
class Paper:
    """One learner's result for one assignment, which is usually one lesson.

    Args:
        late: Whether the LMS or the instructor says that it is late.
        late_percent: The deduction for lateness.
        change: The instructor's change.
        files: The submitted files. It is empty if nothing was submitted.
        review: Why the instructor must review the whole lesson, one reason each.
        excused: Whether the gradebook or the instructor has excused the learner.
        is_stray: Whether it was submitted to an assignment for another lesson.
        submissions: One entry for each notebook or unreadable file that was considered.
        parts: The result for each lesson, if the assignment has several. Each has its own file and lateness.
        reopened: Reasons for a review that a line with points does not settle.
        questions: What the queue asks about earlier decisions.
        holds: Reasons that not even a final mark settles, such as a decision that has vanished from changes.csv.
        is_settled: Whether it is final without a change, because an earlier release had already exported it.
        submitted, due: The time of the submission that counts, and the learner's deadline.
        version: The `HandIn.work` of the submission that counts.
        timing: The keys of the lines that state the time or the lateness of that version.
        label: The name of that version in changes.csv, such as "v2".
        others: The results of the versions that do not count.
    """

    lesson: Assignment
    marks: tuple[Mark, ...]
    late: bool = False
    late_percent: float = 0.0
    change: Adjustment = dataclasses.field(default_factory=Adjustment)
    files: tuple[HandIn, ...] = ()
    review: tuple[str, ...] = ()
    excused: bool = False
    is_stray: bool = False
    submissions: tuple[HandIn, ...] = ()
    parts: tuple[Paper, ...] = ()
    reopened: tuple[str, ...] = ()
    holds: tuple[str, ...] = ()
    is_settled: bool = False
    submitted: datetime.datetime | None = None
    due: datetime.datetime | None = None
    version: str = ""
    questions: tuple[Question, ...] = ()
    others: tuple[Paper, ...] = ()
    label: str = ""
    timing: tuple[Key, ...] = ()

    @property
    def number(self) -> int:
        """The number in `label`, or 0."""
        return int(self.label.removeprefix("v") or 0)

    @property
    def outdone(self) -> Paper | None:
        """The latest version of this lesson, if it is decided that an earlier one earns more points."""
        latest = max((self, *self.others), key=lambda one: one.number)
        return (
            latest
            if latest.points < self.without_final_mark().points and latest is not self and not self.open
            else None
        )

    @property
    def has_work(self) -> bool:
        """Whether the learner has submitted a file, or has a mark from a table."""
        return bool(self.files) or self.change.mark is not None or self.change.final is not None

    @property
    def changes(self) -> list[Adjustment]:
        """The instructor's changes to the whole mark, to its lessons and to its exercises."""
        return [self.change, *(part.change for part in self.parts), *(mark.change for mark in self.marks)]

    @functools.cached_property
    def open(self) -> list[str]:
        """The reasons why this lesson's mark is undecided. An undecided mark is not exported."""
        if self.change.excused or (self.excused and not self.files):
            return []
        reasons = [*self.holds, *(question.reason for question in self.questions)]
        if self.change.final is None or not self.change.settles:
            # A decision on the whole assignment, such as a bonus, must not turn an unread answer into a 0.
            reasons += [*self.reopened, *(one.open for one in self.unmarked)]
        if not self.change.settles and not self.is_settled:
            of_parts = [reason for part in self.parts for reason in part.open]
            reasons += [
                *self.review,
                *(of_parts if self.parts else (one.open for one in self.marks if one.is_undecided)),
            ]
        return list(dict.fromkeys(filter(None, reasons)))

    @property
    def unmarked(self) -> list[Mark]:
        """The written answers that the instructor has yet to mark."""
        return [one for one in self.marks if one.is_unmarked]

    @property
    def is_final(self) -> bool:
        """Whether this lesson's mark may be exported to an LMS."""
        return not self.excused and not self.open

    def is_undecided(self, mark: Mark) -> bool:
        """Return whether an exercise's mark needs the instructor's decision."""
        if self.parts and mark.exercise.id in STOP_OF_TASK and not (self.review or self.reopened):
            return bool(self.open) and any(part.is_undecided(mark) for part in self.parts if mark in part.marks)
        return bool(self.open) and bool(
            self.review or self.reopened or self.questions or self.parts or mark.is_undecided
        )

    @functools.cached_property
    def adjustment(self) -> float:
        """The points that the instructor has added or deducted, before `factor` applies."""
        whole = sum(paper.change.points for paper in (self, *self.parts))
        return whole + sum(one.points - one.awarded for one in self.marks)

    @functools.cached_property
    def points(self) -> float:
        """The mark, out of `of`."""
        if self.change.final is not None:
            return _plain(self.change.final * self.of / self.lesson.points)
        return _plain(self._unscaled * self.factor)

    @property
    def standing(self) -> Standing:
        """What the work earns, without added points or a final mark."""
        parts = self.parts or (self,)
        judged = sum(mark.earned * (100 - part.late_percent) / 100 for part in parts for mark in part.marks)
        judged += self.change.mark or 0
        return Standing(self.work, _plain(judged), _plain(self._awarded * self.factor), self.late_percent)

    def without_final_mark(self) -> Paper:
        """Return the result as it is computed."""
        return dataclasses.replace(self, change=dataclasses.replace(self.change, final=None))

    @property
    def unscaled_points(self) -> float:
        """The mark in the exercises' own points, out of `unscaled_of`."""
        return _plain(self._unscaled)

    @property
    def factor(self) -> float:
        """What one point of an exercise, or of a line in changes.csv, counts in `points`."""
        return self.of / self.unscaled_of if self.unscaled_of else 1

    @property
    def _unscaled(self) -> float:
        return max(0.0, self._awarded + self.adjustment)

    @property
    def _awarded(self) -> float:
        # Optional exercises make up for other exercises, but neither exceed the maximum nor offset a late penalty.
        # The most punctual lessons fill the maximum first, so that extra late work cannot lower the mark.
        room: float = self.unscaled_of
        kept = self.change.mark or 0.0  # Only an assignment without exercises has a mark of its own.
        for part in sorted(self.parts or (self,), key=lambda part: part.late_percent):
            own = min(room, sum(mark.awarded for mark in part.marks if not mark.is_excused))
            room -= own
            kept += own - own * part.late_percent / 100
        return kept

    @property
    def waived(self) -> list[str]:
        """The IDs of the exercises that do not count, because they are newer than the learner's notebook."""
        return [one.exercise.id for one in self.marks if one.is_waived]

    @functools.cached_property
    def of(self) -> float:
        """The learner's maximum: the one that term.toml sets, or else `unscaled_of`."""
        return self.unscaled_of and (self.lesson.rules.points or self.unscaled_of)

    @functools.cached_property
    def unscaled_of(self) -> float:
        """The points of the exercises, not counting those that are excused for this learner."""
        if self.lesson.rules.marks:
            return self.lesson.points
        required = [one for one in self.marks if one.exercise.id not in self.lesson.rules.optional]
        return total_points(one.exercise for one in required if not one.is_excused)

    @property
    def work(self) -> tuple[str, ...]:
        """The `work` of all submissions, which identifies their content."""
        return tuple(sorted({file.work for file in self.submissions}))

    @property
    def counted(self) -> tuple[str, ...]:
        """The `work` of the versions that count."""
        return tuple(part.version for part in self.parts or (self,) if part.version)

    @property
    def exported_points(self) -> float:
        """The points to export to an LMS.

        If some exercises do not count for this learner, the points are scaled up to the lesson's full maximum.

        The scaling is needed because an LMS has one maximum for all learners.
        """
        if self.change.final is not None:
            return _plain(self.change.final)
        return _plain(self.points * self.lesson.points / self.of) if self.of else self.points

    def without_waivers(self) -> Paper:
        """Return this lesson result with every exercise counting, even one that the notebook lacked."""
        if not self.waived and self.excused == self.change.excused:
            return self
        marks = tuple(dataclasses.replace(one, is_waived=False) for one in self.marks)
        return dataclasses.replace(self, marks=marks, excused=self.change.excused)

    @property
    def comments(self) -> list[str]:
        """The instructor's comments on the lesson and on its exercises."""
        on_exercises = [f"{one.exercise.id}: {one.change.comment}" for one in self.marks if one.change.comment]
        return [*filter(None, [paper.change.comment for paper in (self, *self.parts)]), *on_exercises]

    def as_json(self) -> dict[str, Any]:
        exercises = [one.as_json() for one in self.marks]
        fields = {"lesson": self.lesson.number, "points": self.points, "of": self.of, "exercises": exercises}
        optional = {"late": self.late, "excused": self.excused, "undecided": self.open}
        return fields | {name: value for name, value in optional.items() if value} | _given(self.change)


def _given(change: Adjustment) -> dict[str, Any]:
    fields = {"adjustment": change.points, "comment": change.comment}
    stated = {name: value for name, value in fields.items() if value}
    mark = change.mark if change.final is None else change.final
    return stated if mark is None else stated | {"mark": mark}


def _plain(points: float) -> float:
    """Round to two decimals, and return an int for a whole number."""
    exact = round(points, 2) if points % 1 else points  # Rounding to decimals is slow.
    return int(exact) if exact == int(exact) else exact


class Total(NamedTuple):
    """A learner's percentage for the term, or None if no mark counts, and the names of the dropped assignments.

    Attributes:
        weights: The name and the weight of each assignment that counts.
    """

    percent: float | None = None
    dropped: tuple[str, ...] = ()
    weights: tuple[tuple[str, float], ...] = ()


class Change(NamedTuple):
    """A mark that is new or differs from the previous run, and the reason."""

    time: str
    learner: str
    assignment: str
    before: str
    after: str
    why: str

    @property
    def is_new(self) -> bool:
        """Whether the learner had no mark for the assignment before."""
        return self.before == NO_MARK


@dataclasses.dataclass(frozen=True)
class Learner:
    """One learner or one group, with the results for all of their graded lessons.

    Args:
        listed: The learner's entry on the class list, or the entries of the group's members.
        unfiled: One line for each unreadable file whose assignment is not known.
    """

    name: str
    id: str
    papers: tuple[Paper, ...]
    listed: tuple[Entry, ...] = ()
    is_group: bool = False
    unfiled: tuple[str, ...] = ()
    total: Total = dataclasses.field(default_factory=Total)

    @property
    def is_anonymous(self) -> bool:
        """Whether the learner is known only by the participant number in an anonymous assignment."""
        return any(entry.is_anonymous for entry in self.listed)

    @property
    def has_left(self) -> bool:
        """Whether only an earlier class list has the learner, who may also be in another section."""
        return bool(self.listed) and all(entry.has_left for entry in self.listed)

    @property
    def lacks_only_written(self) -> bool:
        """Whether unmarked written answers are the only reason why `points` is not final."""
        return self.open == [BY_HAND]

    @property
    def percent(self) -> float | None:
        """The total for the term, or None while a mark is undecided."""
        return None if self.open else self.total.percent

    @functools.cached_property
    def open(self) -> list[str]:
        """The reasons why some of this learner's marks are undecided."""
        return list(dict.fromkeys([*self.unfiled, *(reason for paper in self.papers for reason in paper.open)]))

    @property
    def points(self) -> float:
        return _plain(sum(paper.points for paper in self.papers if not paper.excused))

    @property
    def of(self) -> float:
        return _plain(sum(paper.of for paper in self.papers if not paper.excused))

    def paper(self, number: str) -> Paper | None:
        """Return this learner's result for the lesson with this number, or None."""
        return self._papers_by_name.get(number)

    @functools.cached_property
    def _papers_by_name(self) -> dict[str, Paper]:
        return {paper.lesson.name: paper for paper in self.papers}


class Export(NamedTuple):
    """A file for an LMS: its name, and what the instructor does with it.

    Attributes:
        is_new: Whether it has rows that this run has written.
    """

    name: str
    description: str
    is_new: bool = False


class Status(enum.Enum):
    """How a mark compares with the one in the LMS. See `term.deliveries`."""

    SAME = enum.auto()
    NEW = enum.auto()
    WRITTEN_BEFORE = enum.auto()
    LOWER = enum.auto()
    TYPED = enum.auto()
    LEFT = enum.auto()


@dataclasses.dataclass
class Difference:
    """One row of an LMS's gradebook beside the mark for it. An export fills in the fields from `status` on.

    Attributes:
        learner, person: The name in the results, and the one in the LMS. They differ for the members of a group.
        points: The mark, in the assignment's points.
        factor: What one of those points is worth in the LMS.
        shown: The LMS's cell, or an empty string if it has no mark.
        cells: The row that an export would write.
        paper: The result, or None for a term total.
        is_listed: Whether the gradebook has this row.
        needs_comment: Whether the comment beside the mark in Moodle is missing or out of date.
        explained: The earlier mark that this comment explains.
        display_error: How far `shown` can be from the stored value, if Moodle displays fewer than two decimals.
        canvas_deducts: Whether the row is for Canvas, and the assignment has ``lms_deducts``.
        is_typed: Whether a person or the LMS has set `shown`. A late attempt can also give a row the status `TYPED`.
        may_be_penalty: Whether `shown` looks like the exported mark after Canvas's late penalty.
        has_new_page: Whether this export packs a feedback page for Canvas that no earlier one had.
    """

    learner: str
    person: str
    assignment: str
    points: float
    factor: float
    shown: str
    cells: list[str]
    paper: Paper | None = None
    is_listed: bool = True
    needs_comment: bool = False
    explained: float | None = None
    display_error: float = 0.0
    canvas_deducts: bool = False
    status: Status = Status.SAME
    why: str = ""
    is_typed: bool = False
    may_be_penalty: bool = False
    is_written: bool = False
    has_new_page: bool = False

    @property
    def key(self) -> str:
        """Identifies the row in a form and in the ledger."""
        return f"{self.assignment}: {self.person} ({self.cells[0]}, {self.cells[1]})"

    @property
    def new(self) -> float:
        """The mark in the LMS's points."""
        return _plain(self.points * self.factor)

    @property
    def is_unchosen(self) -> bool:
        """Whether the row is left out because it needs the instructor's choice."""
        return self.status in (Status.LOWER, Status.TYPED) and not self.is_written and not self.may_be_penalty

    @property
    def is_delivered(self) -> bool:
        """Whether the gradebook shows the mark, or the instructor has left the row."""
        return self.status in (Status.SAME, Status.LEFT)

    @property
    def is_late_in_canvas(self) -> bool:
        """Whether Canvas may deduct its own late penalty from the mark."""
        paper = self.paper
        return self.canvas_deducts and paper is not None and (paper.late or any(one.late for one in paper.submissions))

    @property
    def can_be_left(self) -> bool:
        """Whether Canvas may have set the value itself. Its penalty can also turn a mark into an earlier one."""
        if self.status is Status.WRITTEN_BEFORE:
            return self.is_late_in_canvas and bool(self.shown)
        return self.canvas_deducts and self.status is Status.TYPED


@dataclasses.dataclass(frozen=True)
class Results:
    """The results of a whole class.

    Args:
        learners: The learners, sorted by name.
        lessons: The assignments that have submissions.
        problems: Warnings for the instructor, one line each.
        seed: The random seed of the checks.
        weaknesses: The protections that the machine could not enforce.
        similar: The clusters of similar answers. Only the instructor sees them.
        unresolved: Problems that need the instructor and do not belong to one learner's mark.
        exports: The files that remain to be imported into an LMS.
        system: See `exporting.system_of`.
        differences: The decided marks in the gradebook that was given for this run.
        withheld_pages, sent_pages: The feedback that stays out of the zip files. See `term.receipts`.
        fallen: See `exporting.fallen`. Only an export from the review has them.
        reminders: What the instructor must still do to bring every decided mark into the LMS.
        deletions: A sentence on each file for the LMS that this run has deleted.
        changes_file: The table that ``--changes`` has named, or an empty string.
        changes: The marks that have changed since the last complete run.
        known_warnings: The warnings that the last complete run has already shown.
        plan: The rows of `summary.plan`, if this run validates a new or changed term.toml.
        needs_weights: Whether the LMS has to compute the totals of that plan, because it deducts for lateness.
    """

    learners: tuple[Learner, ...]
    lessons: tuple[Assignment, ...]
    problems: tuple[str, ...]
    seed: int
    weaknesses: tuple[str, ...] = ()
    similar: tuple[Group, ...] = ()
    unresolved: tuple[str, ...] = ()
    exports: tuple[Export, ...] = ()
    system: str = ""
    differences: tuple[Difference, ...] = ()
    withheld_pages: frozenset[tuple[str, str]] = frozenset()
    sent_pages: frozenset[tuple[str, str]] = frozenset()
    reminders: tuple[str, ...] = ()
    deletions: tuple[str, ...] = ()
    fallen: tuple[Change, ...] = ()
    changes_file: str = ""
    changes: tuple[Change, ...] = ()
    known_warnings: tuple[str, ...] = ()
    plan: tuple[tuple[str, ...], ...] = ()
    needs_weights: bool = False

    @property
    def lms_deducts(self) -> bool:
        """Whether the totals lack late penalties that only the LMS knows."""
        return any(one.rules.lms_deducts for one in self.lessons)

    @property
    def before_penalties(self) -> str:
        """The label of such totals."""
        return f"before {self.system or 'the LMS'}'s late penalties"

    @property
    def has_totals(self) -> bool:
        """Whether the term has several assignments so far."""
        return sum(one.is_assigned for one in self.lessons) > 1

    def as_json(self) -> dict[str, Any]:
        learners = [{"learner": one.name, "lessons": [each.as_json() for each in one.papers]} for one in self.learners]
        lines = {"weaknesses": list(self.weaknesses), "problems": list(self.problems)}
        stamp = {"format": formats.RESULTS.current, "version": formats.VERSION}
        unfiled = [f"{one.name}: {line}" for one in self.learners for line in one.unfiled]
        totals = [
            {"learner": one.name, "percent": one.percent, "dropped": list(one.total.dropped)} for one in self.learners
        ]
        term = {"unresolved": [*self.unresolved, *unfiled], "totals": totals}
        return {**stamp, "seed": self.seed, "learners": learners, **lines, **term}

    @functools.cached_property
    def open(self) -> dict[str, list[str]]:
        """The reasons why marks are undecided, by learner name. Learners without an undecided mark are left out."""
        return {learner.name: reasons for learner in self.learners if (reasons := learner.open)}

    @property
    def warnings(self) -> list[str]:
        """The warnings for the instructor, without those that already appear in the list of things to review."""
        listed = {*self.unresolved, *(f"{name}: {reason}" for name, reasons in self.open.items() for reason in reasons)}
        return [line for line in self.problems if line not in listed]

    @property
    def needs_review(self) -> bool:
        """Whether the instructor must look at something before the marks are complete."""
        return bool(self.open or self.unresolved or self.unchosen)

    @property
    def unchosen(self) -> list[Difference]:
        """The marks that were not exported, because they would lower or replace one in the LMS."""
        return [one for one in self.differences if one.is_unchosen and one.paper]

    def papers(self, lesson: Lesson) -> list[tuple[Learner, Paper]]:
        """Return each learner who has a result for `lesson`, paired with that result."""
        return [(learner, paper) for learner in self.learners if (paper := learner.paper(lesson.number))]

    @property
    def all_papers(self) -> list[tuple[Learner, Paper]]:
        """Each result for an assignment, paired with its learner."""
        return [(learner, paper) for learner in self.learners for paper in learner.papers]

    @property
    def marks(self) -> list[Mark]:
        """The marks of all learners for all exercises."""
        return [one for learner in self.learners for paper in learner.papers for one in paper.marks]

    @property
    def exercises(self) -> list[Exercise]:
        """The graded exercises, in the order of the course."""
        return [exercise for lesson in self.lessons for exercise in lesson.exercises]


def file_names(learners: Sequence[Learner]) -> list[str]:
    """Return a readable file name for each learner that is unique even on a case-insensitive file system."""
    names = []
    times: collections.Counter[str] = collections.Counter()
    for learner in learners:
        name = re.sub(r"[^\w-]+", "_", f"{learner.name}_{learner.id}".strip("_"))[:80]
        name = name.encode()[:MAX_FILE_NAME_BYTES].decode(errors="ignore").strip("_") or "learner"
        earlier = times[name.casefold()]
        times[name.casefold()] += 1
        names.append(name + ("~" * earlier if earlier < 3 else f"~{earlier}"))
    return names
