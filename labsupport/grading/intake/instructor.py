"""Read the instructor's decisions from ``changes.csv`` in the results folder.

    learner,lesson,points,late,comment,belongs_to
    Jane Doe,12,,no,was ill,
    4711,12.1,1.5,,half of it works,
    Jo Roe,12.2,0,,,
    jd_laptop,,,,,Jane Doe

`learner` is a name or an ID from the results. `lesson` is an assignment, a lesson, an exercise, or empty for all of
them. `points` are added to the mark; 0 confirms it unchanged, and EX excuses the learner. The optional column
`mark` replaces what an exercise has earned, so unlike `points` it is subject to the late penalty. The other optional
columns are `version`, `belongs_to`, `due`, `submitted` and `accept`. docs/grading.md describes the file for
instructors. A line's scope is its `lesson`, followed by its `version` if it has one, as in "12.1 v2".

A decision belongs to the work that the instructor had seen when the line was written. `Adjustments.bound` records that
work, and the line lapses when the learner submits something else; `grading.resubmissions` decides whether that needs
the instructor. Excuses, extensions and general comments are about the learner, so they always apply.

A mark belongs to an answer, and covers that answer in every version. A comment never lapses: for other work, it becomes
a remark, which settles nothing and names the version that it was about.
"""

from __future__ import annotations

import collections
import dataclasses
import datetime
import functools
import itertools
import json
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.grading import dates
from labsupport.grading.intake import spreadsheets
from labsupport.grading.intake.names import Match, NameIndex, letters, printable
from labsupport.grading.intake.people import Addressees
from labsupport.grading.intake.spreadsheets import Row, Table
from labsupport.grading.intake.submissions import HandIn, Owner, by_key, index_of
from labsupport.grading.intake.table_text import NO_SPELLINGS, Spellings
from labsupport.grading.policy.rules import Policy
from labsupport.lessons import catalogue, omissions

CHANGES = "changes.csv"
WORKBOOK = "changes.xlsx"
Key = tuple[str, str]  # A line's learner as written, and its scope.
HEADER = "learner,lesson,points,late,comment\n"
DECISION_COLUMNS = ("points", "late", "comment", "belongs_to", "due", "submitted", "mark", "accept")
KNOWN_COLUMNS = ("learner", "lesson", "version", *DECISION_COLUMNS)
COLUMNS = {letters(name): name for name in KNOWN_COLUMNS}
COLUMNS |= {
    "student": "learner",
    "exercise": "lesson",
    "assignment": "lesson",
    "comments": "comment",
    "extension": "due",
}
LATE = dict.fromkeys(("yes", "y", "true", "1", "late", "x", "ja", "wahr", "oui", "vrai"), True)
LATE |= dict.fromkeys(("no", "n", "false", "0", "nein", "falsch", "non", "faux"), False)
ANOTHER_VERSION = "another version"
EXCUSED = ("ex", "excused")
# This matches a lesson number or an exercise ID, even after a spreadsheet has turned "01" into "1", or "12.1" into
# "12,1" or "12.10".
LESSON = re.compile(r"(?:lesson|exercise)?\s*(?P<lesson>\d{1,2})(?:[.,](?P<exercise>\d*?)0*|_\w+(?:\.ipynb)?)?", re.I)
# This matches what a spreadsheet makes of "12.1" if it sees a date: "12-Jan", "12. Jan", "Dec-01" or "2027-01-12".
DATE = re.compile(r"[\d\W]+(?:[^\W\d]{3,4}[\d\W]*)?|(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)[\d\W]+")
VERSION = re.compile(r"v?0*(?P<number>[1-9]\d{0,5})", re.I)
SCOPE_WITH_VERSION = re.compile(r"(?P<exercise>\w+\.\d+) (?P<version>v\d+)")


def with_version(exercise: str, version: str) -> str:
    """Return the scope of a line about one version's answer, such as "12.1 v2"."""
    return f"{exercise} {version}"


def split_scope(scope: str) -> tuple[str, str]:
    """Return a scope's cells in the columns lesson and version."""
    found = SCOPE_WITH_VERSION.fullmatch(scope)
    return (found["exercise"], found["version"]) if found else (scope, "")


@dataclasses.dataclass(frozen=True)
class Adjustment:
    """The instructor's change to a learner's lesson or exercise.

    Args:
        points: The points to add. They may be negative.
        late: Overrides the lateness that the LMS reports.
        confirmed: Whether the instructor accepts the mark as it is.
        excused: Whether the learner is excused from the lesson or exercise.
        due: The learner's own deadline, or the time that is added to the assignment's.
        extensions: The `due` of each line that applies.
        submitted: When the work was submitted.
        is_remark: Whether the comment is about the learner, the lateness or other work, and not about this work.
        lapsed: The lines that no longer apply, because they were written for other work.
        mark: The points that replace those which an exercise has earned.
        is_limit: Whether `mark` was given for another version of the work, so that it can only lower this one.
        accepted: The waiting mark that the instructor agrees to export.
        lines: The keys of the lines that apply and are more than a comment.
        rulings: Those of `lines` that set points or lateness. An extension or a waiver is no consent to a lower mark.
        subject_of: The keys of the lines whose mark or comment was given for this very answer, even if they lapsed.
    """

    points: float = 0.0
    late: bool | None = None
    comment: str = ""
    confirmed: bool = False
    excused: bool = False
    due: datetime.datetime | datetime.timedelta | None = None
    submitted: datetime.datetime | None = None
    is_remark: bool = dataclasses.field(default=False, compare=False)
    lapsed: tuple[Lapsed, ...] = ()
    rulings: tuple[str, ...] = dataclasses.field(default=(), compare=False)
    lines: tuple[str, ...] = dataclasses.field(default=(), compare=False)
    mark: float | None = None
    is_limit: bool = False
    accepted: float | None = None
    extensions: tuple[datetime.datetime | datetime.timedelta, ...] = dataclasses.field(default=(), compare=False)
    subject_of: tuple[Key, ...] = dataclasses.field(default=(), compare=False)

    @property
    def award(self) -> str:
        """The mark or the added points in words, or an empty string."""
        if self.mark is not None:
            return f"the mark {self.mark:g}"
        return f"{self.points:+g} points" if self.points else ""

    def __bool__(self) -> bool:
        """Return whether this change counts as the instructor's decision on a mark that needs review."""
        return bool(self.award or self.confirmed or self.excused or (self.comment and not self.is_remark))


NO_CHANGE = Adjustment()


@dataclasses.dataclass(frozen=True)
class Lapsed:
    """A line that was written for other work than the present one.

    Attributes:
        learner, scope, table: The line's key, and the name of its file.
        change: What the line states.
        work: The work that the instructor had seen.
        versions: The versions that have the answer which a mark was given for.
        is_orphaned: Whether none of `versions` is on record any more.
        has_answer: Whether one of `versions` is among the graded notebooks.
        is_harmless: See `resubmissions.is_harmless`. It is set only in `Paper.lapsed`.
    """

    learner: str
    scope: str
    table: str
    change: Adjustment
    work: tuple[str, ...]
    versions: tuple[str, ...]
    is_orphaned: bool
    has_answer: bool = False
    is_harmless: bool = False

    @property
    def key(self) -> Key:
        return self.learner, self.scope

    @property
    def subject(self) -> str:
        """Its scope without a version."""
        return split_scope(self.scope)[0]


class Version(NamedTuple):
    """One version's answer to an exercise.

    Attributes:
        answer: It is equal for the versions that have the same answer.
        earned: The points that the answer has earned.
        name: What a comment calls the version, such as "your version of 2 March".
    """

    answer: int
    earned: float
    name: str


class Work(NamedTuple):
    """What a learner has submitted for one assignment. Each string is a `HandIn.work`.

    Attributes:
        present: The work on record.
        seen: The work in the previous results, or None if those had no such mark.
        version: The one version whose lateness is wanted.
        groups: The groups that submitted it.
        is_reconfirmed: Whether the instructor has extended the earlier decisions to the present work.
        untimed: The work that has no time of submission, and that the LMS does not show as on time either.
        counted: The versions that the previous results showed.
        labels: The work that the labels v1, v2 and so on stand for.
        versions: Each version's answer to the exercise whose lines are wanted.
        is_written: Whether that exercise is a written question.
        has_former_rules: Whether a mark covers only the file that it was given for, and limits all the others, as it
            did before format 7. See `Folder.former_points`.
    """

    present: frozenset[str] = frozenset()
    seen: frozenset[str] | None = None
    version: str = ""
    groups: tuple[str, ...] = ()
    is_reconfirmed: bool = False
    untimed: frozenset[str] = frozenset()
    counted: frozenset[str] = frozenset()
    labels: Sequence[str] = ()
    versions: Mapping[str, Version] = {}
    is_written: bool = False
    has_former_rules: bool = False

    def alike(self, work: Collection[str]) -> set[str]:
        """Return `work`, and the other versions that have one of its answers."""
        answers = {self.versions[one].answer for one in work if one in self.versions}
        return {*work, *(one for one, version in self.versions.items() if version.answer in answers)}

    def reach(self, work: Collection[str]) -> set[str]:
        """Return the versions that a mark for `work` covers."""
        return set(work) if self.has_former_rules else self.alike(work)


NO_WORK = Work()


class _Identities(NamedTuple):
    """The keys in `Adjustments.bound` of one line.

    Attributes:
        on_points: For the work that the instructor had seen. A new reason awards nothing anew, so it has no comment.
        on_time: For the work that its lateness applies to.
        on_version, on_comment: For the versions that its mark and its comment are about. Equal without a mark.
    """

    on_points: str
    on_time: str
    on_version: str
    on_comment: str


class Adjustments:
    """The instructor's manual changes to marks, as read from changes.csv.

    Args:
        found: Maps a pair (learner, scope) to its change. The learner's name is as written in the table. The scope is
            a lesson number, an exercise ID with or without a version, or "" for all lessons.
        file_name: The table's name in messages.
        adds_up: Whether a line for all lessons applies in addition to a line for one lesson. Otherwise the line for one
            lesson replaces it.

    Attributes:
        authors: Maps the name on a submission and a scope to the learners who wrote it.
        bound: The work that each line was written for, according to earlier runs.
        owners: The argument of the last `bind`.
        warnings: The columns of the table that were ignored.
        unresolved: The ignored columns that may hold points.
    """

    def __init__(
        self, found: Mapping[tuple[str, str], Adjustment], file_name: str = CHANGES, adds_up: bool = True
    ) -> None:
        self._found = found
        self._file_name = file_name
        self._adds_up = adds_up
        self._used: set[tuple[str, str]] = set()
        self._spellings: dict[tuple[Owner, str], list[str]] | None = None
        self._ambiguous: set[str] = set()
        self._of_groups: dict[tuple[str, str], list[str]] = {}
        self._newly_bound: dict[str, set[str]] = {}
        self._same_answers: dict[str, set[str]] = {}
        self._without_version: set[Key] = set()
        self._inherited: set[str] = set()  # These decisions are old, so they are no consent to a waiting mark.
        self.authors: dict[tuple[str, str], list[str]] = {}
        self.bound: Mapping[str, Collection[str]] = {}
        self.addressees = Addressees()
        self.owners: Mapping[Owner, Collection[str]] = {}
        self.warnings: list[str] = []
        self.unresolved: list[str] = []

    def bind(self, owners: Mapping[Owner, Collection[str]]) -> None:
        """Match each line of the instructor's table of changes with the learner that the line names.

        Args:
            owners: All learners in the results, each with the names and LMS numbers that they submitted under.
        """
        self.owners = owners
        index = index_of(owners)
        submitted_as = NameIndex[Owner]()
        for owner, other_names in owners.items():
            submitted_as.add(owner, "", other_names)
        listed = by_key(owners)
        self._spellings = {}
        self._of_groups = {}
        for name, scope in self._found:
            matches = index.find(name, Match.ACCENTS)[1] or submitted_as.matching(name, Match.ALIAS)
            matches = self.addressees.resolve(name, split_scope(scope)[0], matches, listed)
            if len(matches) == 1:
                self._spellings.setdefault((matches[0], scope), []).append(name)
            elif matches:
                self._ambiguous.add(name)
            else:
                self._of_groups.setdefault((letters(name), scope), []).append(name)
        for (owner, scope), names in self._spellings.items():
            awarding = [name for name in names if self._found[name, scope].award]
            if len(awarding) > 1:
                lines = f"{self._file_name} has lines for {scope or 'all lessons'} under {' and '.join(awarding)}"
                if any(self._found[name, scope].mark is not None for name in awarding):
                    raise LearnerError(f"{lines}, who are one learner.", do="merge the lines")
                effect = "their points add up" if self._adds_up else "only the first applies"
                self.unresolved.append(f"{owner.name}: {lines}, and {effect}; merge them")
        inherited = {identity: work for identity, work in self._respelled(listed) if identity not in self.bound}
        self._inherited.update(inherited)
        self.bound = {**self.bound, **inherited}

    def _respelled(self, listed: Mapping[str, Owner]) -> Iterator[tuple[str, Collection[str]]]:
        """Yield the entries of `bound` for the lines that now name their learner in another way, and so are not new."""
        for identity, work in self.bound.items():
            name, scope, *decision = json.loads(identity)
            owner = listed.get(self.addressees.meant(name, split_scope(scope)[0]))
            if owner and (name, scope) not in self._found:
                yield from ((json.dumps([new, scope, *decision]), work) for new in self.spellings(owner, scope))

    def under_former_names(self, identities: Collection[str], present: Adjustments) -> list[str]:
        """Return the keys in `bound` of the same decisions whose lines, under other names, `present` lacks."""

        def meaning(identity: str) -> str:
            name, scope, *decision = json.loads(identity)
            return json.dumps([self.addressees.meant(name, split_scope(scope)[0]) or name, scope, *decision])

        wanted = set(map(meaning, identities))
        removed = [one for one in self.bound if tuple(json.loads(one)[:2]) not in present._found] if wanted else []
        return [one for one in removed if meaning(one) in wanted]

    def spellings(self, owner: Owner, scope: str) -> Sequence[str]:
        """Return the names under which the table has a learner's own lines for one scope."""
        if self._spellings is None:
            return [name for name in dict.fromkeys([owner.name, owner.id]) if (name, scope) in self._found]
        return self._spellings.get((owner, scope), ())

    @property
    def addressed(self) -> Mapping[tuple[Owner, str], Sequence[str]]:
        """All `spellings` that `bind` has found."""
        return self._spellings or {}

    @property
    def sole_authors(self) -> dict[str, str]:
        """The author of each submitter's files, where belongs_to names one learner for all lessons."""
        return {name: authors[0] for (name, scope), authors in self.authors.items() if not scope and len(authors) == 1}

    def authors_of(self, file: HandIn, *scopes: str) -> Sequence[str]:
        """Return the learners whom belongs_to names for a file, in the first of `scopes` that has a line."""
        number = file.lms.id if file.lms else ""
        names = [f"{file.submitted_as} ({number})", file.submitted_as, number, file.owner.name]
        keys = [(name, scope) for scope in scopes for name in names if (name, scope) in self.authors]
        return self.authors[keys[0]] if keys else ()

    def lessons(self, owner: Owner) -> set[str]:
        """Return the lessons for which the table has a decision on a learner."""
        decided = [key for key, change in self._found.items() if change]
        own = [split_scope(scope)[0] for name, scope in decided if name in self.spellings(owner, scope)]
        return set(map(catalogue.lesson_of, own))

    def extensions(self, scopes: Collection[str]) -> list[tuple[str, datetime.datetime | datetime.timedelta]]:
        """Return the name and the extension in each line for these scopes, even if the learner is not known yet."""
        return [(name, one.due) for (name, scope), one in self._found.items() if scope in scopes and one.due]

    def of(self, owner: Owner, *scopes: str, work: Work = NO_WORK) -> Adjustment:
        """Return the sum of the instructor's changes to a learner's marks for these lessons or exercises.

        If several changes say whether the submission was late, the first one applies.
        """
        keys = []
        for scope in scopes:
            for own in (scope, *self.versioned.get(scope, ())):
                keys += [(name, own) for name in self.spellings(owner, own)]
            for own in (scope, *self.versioned.get(scope, ())):
                keys += [(name, own) for one in work.groups for name in self._of_groups.get((letters(one), own), ())]
        if not keys:
            return NO_CHANGE
        self._used.update(keys)
        if not self._adds_up:
            first = split_scope(keys[0][1])[0]
            keys = [(name, scope) for name, scope in keys if (name, split_scope(scope)[0]) == (keys[0][0], first)]
        found = []
        marks = []
        # A learner's own lines come before their group's. Under one name, an answer's own mark comes before any limit.
        for _, same_name in itertools.groupby(keys, key=self._addressee):
            lines = list(same_name)
            marked_by = self._marked_by(lines, work)
            applied = [self._applied(key, work, marked_by) for key in lines]
            found += applied
            marks += sorted((one for one in applied if one.mark is not None), key=lambda one: (one.is_limit, one.mark))
        marked = marks[0] if marks else NO_CHANGE
        # The comment on this answer comes before those on other versions.
        found.sort(key=lambda one: bool(work.versions) and not one.subject_of)
        return Adjustment(
            points=sum(one.points for one in found),
            late=next((one.late for one in found if one.late is not None), None),
            comment="; ".join(one.comment for one in found if one.comment),
            confirmed=any(one.confirmed for one in found),
            excused=any(one.excused for one in found),
            due=next((one.due for one in found if one.due is not None), None),
            submitted=next((one.submitted for one in found if one.submitted), None),
            is_remark=all(one.is_remark for one in found if one.comment),
            lapsed=tuple(line for one in found for line in one.lapsed),
            rulings=tuple(line for one in found for line in one.rulings),
            lines=tuple(line for one in found for line in one.lines),
            extensions=tuple(one.due for one in found if one.due),
            mark=marked.mark,
            is_limit=marked.is_limit,
            accepted=next((one.accepted for one in found if one.accepted is not None), None),
            subject_of=tuple(key for one in found for key in one.subject_of),
        )

    @functools.cached_property
    def versioned(self) -> dict[str, list[str]]:
        """The scopes with a version that the table has for each exercise."""
        found = collections.defaultdict(list)
        for scope in sorted({scope for _, scope in self._found}):
            exercise, version = split_scope(scope)
            if version:
                found[exercise].append(scope)
        return found

    def _addressee(self, key: Key) -> str:
        """Return the group that a line names, or an empty string if it names a learner."""
        name, scope = key
        return letters(name) if name in self._of_groups.get((letters(name), scope), ()) else ""

    def _marked_by(self, keys: Sequence[Key], work: Work) -> dict[str, Key]:
        """Return the line that gives each version its mark. One that names the version comes first."""
        with_mark = [key for key in keys if self._found[key].mark is not None]
        with_mark.sort(key=lambda key: not split_scope(key[1])[1])
        subjects: dict[Key, set[str]] = {}
        for key in with_mark:
            # A changed mark moves to the version that counts, unless that version has a line of its own.
            has_own_line = any(work.counted & work.reach(own) for own in subjects.values())
            former = self._former_subject(key) if has_own_line else frozenset()
            subjects[key] = self._subject(key, work._replace(counted=former) if former else work)
        for key in with_mark:
            if work.present.isdisjoint(self._newly_bound.get(self._keys(key).on_version, ())):
                subjects[key] = subjects.pop(key)  # The line of a removed version yields to those of its `_heirs`.
        found: dict[str, Key] = {}
        for key, versions in [*subjects.items(), *((key, work.reach(own)) for key, own in subjects.items())]:
            found = dict.fromkeys(versions, key) | found
        return found

    def _former_subject(self, key: Key) -> frozenset[str]:
        """Return the versions that a line was about before its mark was changed, or nothing if it was not changed."""
        if self._keys(key).on_version in self.bound:
            return frozenset()
        start = json.dumps([*key, "version"]).removesuffix("]")
        return next((frozenset(work) for one, work in self.bound.items() if one.startswith(start)), frozenset())

    def _applied(self, key: Key, work: Work, marked_by: Mapping[str, Key]) -> Adjustment:
        """Return the part of one line that applies to `work`."""
        name, scope = key
        change = self._found[key]
        on_time = self._keys(key).on_time
        lines = [f"{name}, {scope}: {change.due}, {change.excused}"] if change.due or change.excused else []
        rulings: list[str] = []
        if change and not change.excused:
            change = self._with_comment(key, self._on_work(key, work, marked_by), work)
            lines += change.lines
            rulings += () if self._keys(key).on_points in self._inherited else change.rulings
            if self.remark(key) in self.bound:
                change = dataclasses.replace(change, is_remark=True)
        if change.submitted and change.late is not False and work.untimed:
            # The time of a late resubmission must not make the learner's earlier work late too.
            work = work._replace(present=work.untimed)
        if change.submitted or change.late is not None:
            lines.append(on_time)
            if scope and work.version and work.version not in self._covered(on_time, work.present, work):
                change = dataclasses.replace(change, submitted=None, late=change.late or None)
        # One time cannot be right for several versions, so it is no consent to a lower mark.
        if (change.late or (change.submitted and len(work.present) <= 1)) and on_time not in self._inherited:
            rulings.append(on_time)
        return dataclasses.replace(change, lines=tuple(lines), rulings=tuple(rulings))

    def _on_work(self, key: Key, work: Work, marked_by: Mapping[str, Key]) -> Adjustment:
        """Return a line without the points, the mark or the confirmation that were not meant for `work`."""
        change = self._found[key]
        withdrawn = dataclasses.replace(change, points=0.0, mark=None, confirmed=False, is_remark=True)
        subject = self._subject(key, work)
        if split_scope(key[1])[1] and subject.isdisjoint(work.present):
            return withdrawn
        seen = self._seen(key, work)
        own = {version for version, line in marked_by.items() if line == key}
        has_answer = not own.isdisjoint(work.versions)
        is_written = work.is_written and not work.has_former_rules
        settled = seen
        is_orphaned = False
        if change.mark is not None:
            settled = work.reach(seen) | marked_by.keys()
            if is_written and has_answer:  # Another written answer needs a mark of its own, whatever this one is.
                settled |= work.versions.keys()
            is_orphaned = bool(subject) and subject.isdisjoint(work.present) and not work.present <= marked_by.keys()
        decision = json.dumps([*key, change.points or change.award or [change.confirmed, change.comment]])
        if is_orphaned or not work.present <= settled:
            stated = dataclasses.replace(change, lines=(decision,))
            bound = (tuple(sorted(settled)), tuple(sorted(own)))
            lapsed = Lapsed(*key, self._file_name, stated, *bound, is_orphaned, has_answer)
            return dataclasses.replace(withdrawn, lapsed=(lapsed,))
        if change.award or change.confirmed:
            # A decision is no consent to what work that arrived later does to the mark.
            change = dataclasses.replace(change, lines=(decision,), rulings=(decision,) if work.present <= seen else ())
        if change.mark is None or not work.version or work.version in own:
            return change
        # This version has another answer, which a mark can only lower. See `grading.resubmissions`.
        is_deduction = any(work.versions[one].earned > change.mark for one in own if one in work.versions)
        is_limit = is_deduction or (work.has_former_rules and work.versions[work.version].earned <= change.mark)
        return dataclasses.replace(change, mark=change.mark if is_limit else None, is_limit=True)

    def _with_comment(self, key: Key, change: Adjustment, work: Work) -> Adjustment:
        """Return `change` with a comment that names its version, if it was about another answer than this one."""
        line = self._found[key]
        subject = self._subject(key, work)
        if line.comment and (line.award or line.confirmed):  # The comment outlasts the rest of its line.
            self._newly_bound[self._keys(key).on_comment] = set(subject)
        if not subject and split_scope(key[1])[1]:
            self._without_version.add(key)
            return dataclasses.replace(change, comment="")
        if not work.versions or not subject:
            return change
        if work.version in work.alike(subject):
            return change if line.points or line.confirmed else dataclasses.replace(change, subject_of=(key,))
        names = [work.versions[one].name for one in work.labels if one in subject and one in work.versions]
        comment = change.comment and f"On {names[-1] if names else ANOTHER_VERSION}: {change.comment}"
        return dataclasses.replace(change, comment=comment, is_remark=True)

    def _seen(self, key: Key, work: Work) -> set[str]:
        """Return the work that the instructor had seen when a line was written."""
        change = self._found[key]
        keys = self._keys(key)
        # A deduction cannot have been meant for a learner who had submitted nothing.
        is_for_present = work.seen is None or (not work.seen and change.points < 0)
        first: Collection[str] = work.present if is_for_present else work.seen or ()
        if not (change.award or change.confirmed):  # A comment whose mark was deleted is not a new one.
            first = self.bound.get(keys.on_comment, first)
        return self._covered(keys.on_points, first, work)

    def _subject(self, key: Key, work: Work) -> set[str]:
        """Return the versions that a line was written about."""
        change = self._found[key]
        keys = self._keys(key)
        if label := split_scope(key[1])[1]:
            number = int(label.removeprefix("v"))
            versions = self._covered(keys.on_version, work.labels[number - 1 : number], NO_WORK)
            return self._heirs(key, versions, work) or versions
        seen = self._seen(key, work)
        if change.mark is None and (change.points or change.confirmed):
            return seen
        if change.mark is None:
            versions = self._covered(keys.on_comment, seen, work)
            return self._heirs(key, versions, work) or versions
        if not work.version:
            return set()
        versions = self._covered(keys.on_version, work.counted & seen or work.present & seen or seen, NO_WORK)
        if heirs := self._heirs(key, versions, work):
            return heirs
        if work.is_reconfirmed:
            if versions and versions.isdisjoint(work.present):
                versions.update(work.present)
            elif not work.is_written:
                unseen = work.versions.keys() - set(self.bound.get(keys.on_points, ()))
                # On a better version, a credit would turn into a deduction.
                versions.update(one for one in unseen if work.versions[one].earned <= change.mark)
        return versions

    def _heirs(self, key: Key, versions: Collection[str], work: Work) -> set[str]:
        """Return the versions on record that have the answer of `versions`, but only if all of those were removed.

        A removed file cannot be compared any more, so each run notes in `bound` which versions have the same answer.
        """
        is_removed = work.present.isdisjoint(versions)
        if not is_removed and len(work.versions) < 2:
            return set()
        heirs: set[str] = set()
        for version in versions:
            identity = json.dumps([version, split_scope(key[1])[0], "same answer"])
            same = self._same_answers.setdefault(identity, {version, *self.bound.get(identity, ())})
            same |= work.alike(same)
            heirs |= same & work.present
        return heirs if is_removed else set()

    def _covered(self, key: str, first: Collection[str], work: Work) -> set[str]:
        """Return the work that a line applies to. A new line is bound to the work `first`."""
        covered = self._newly_bound.setdefault(key, set(self.bound.get(key, ())))
        if key not in self.bound:
            covered.update(first)
        if work.is_reconfirmed:
            covered.update(work.present)
        return covered

    def _keys(self, key: Key) -> _Identities:
        change = self._found[key]
        decisions: list[list[object]] = [
            [change.points or change.award or [change.confirmed]],
            [change.late, str(change.submitted)],
            ["version", change.mark],
            ["version", None],
        ]
        return _Identities(*(json.dumps([*key, *decision]) for decision in decisions))

    def remark(self, key: Key) -> str:
        """Return the key in `bound` which says that a line's comment is left from another decision, and is none."""
        return json.dumps([*key, "remark", self._found[key].comment])

    def is_comment_decisive(self, key: Key) -> bool:
        """Return whether a line would settle a question by its comment alone."""
        change = self._found.get(key, NO_CHANGE)
        return bool(change) and not (change.award or change.confirmed or change.excused)

    def has_comment(self, key: Key) -> bool:
        """Return whether the table has this line, with a comment."""
        return bool(self._found.get(key, NO_CHANGE).comment)

    def identities(self, key: Key, columns: Collection[str]) -> list[str]:
        """Return the keys in `bound` of the decisions that these columns of a line hold."""
        if key not in self._found:
            return []
        on_points, on_time, on_version, on_comment = self._keys(key)
        held = {"mark": [on_points, on_version], "points": [on_points], "late": [on_time], "submitted": [on_time]}
        if not (self._found[key].award or self._found[key].confirmed):
            held["comment"] = [on_points, on_comment, self.remark(key)]
        return [identity for column in columns for identity in held.get(column, ())]

    def extended(self, lapsed: Lapsed, work: Iterable[str], counted: Iterable[str]) -> dict[str, tuple[str, ...]]:
        """Return the entries of `bound` with which a lapsed line also covers `work`.

        A mark stays with its answer. Only one that has no answer any more passes to the versions `counted`.
        """
        keys = self._keys(lapsed.key)
        bound = {keys.on_points: tuple(sorted({*lapsed.work, *work}))}
        if lapsed.change.mark is not None:
            bound[keys.on_version] = tuple(sorted({*lapsed.versions, *(() if lapsed.has_answer else counted)}))
        return bound

    @property
    def bindings(self) -> dict[str, tuple[str, ...]]:
        """The value of `bound` for the next run."""
        known = {**self.bound, **self._newly_bound}
        found = {key: tuple(sorted(same)) for key, same in self._same_answers.items() if len(same) > 1}
        for line, change in self._found.items():
            keys = self._keys(line)
            in_use = [key for key in keys if key in known and (change.comment or key != keys.on_comment)]
            if change.comment and self.remark(line) in known:
                in_use.append(self.remark(line))
            found |= {key: tuple(sorted(known[key])) for key in in_use}
        return found

    @property
    def unused(self) -> dict[str, str]:
        """The warnings about lines of changes.csv that had no effect.

        Each key is a warning, and its value is the lesson or exercise that the line names.
        """
        messages = {}
        for name, scope in self._found:
            subject, version = split_scope(scope)
            place = f"{self._file_name} for {scope}" if scope else self._file_name
            if (name, scope) in self._without_version:
                advice = "delete the line, or write a label from submissions.csv"
                messages[f"{name}: is listed in {place}, but had no {version} when that was written; {advice}"] = (
                    subject
                )
            elif (name, scope) not in self._used and subject not in omissions.current().exercises:
                reason = (
                    "fits several learners; use an ID" if name in self._ambiguous else "does not appear in the results"
                )
                messages[f"{name}: is listed in {place}, but {reason}"] = subject
        return messages


def read_changes(
    folder: Path,
    named: Path | None = None,
    policy: Policy | None = None,
    lessons: Iterable[Lesson] = (),
    known: Spellings = NO_SPELLINGS,
) -> Adjustments:
    """Read the instructor's changes to marks from a results folder. If it has no changes.csv, create an empty one.

    Args:
        named: A table to read instead. It keeps the rules of the first release, which had only this option: a line for
            one lesson replaces a line for all lessons, and a repeated line replaces the earlier one.
        policy: Supplies the time zone and the names of the assignments.
        lessons: Supply the highest mark of the exercises that are not assigned yet.

    Raises:
        LearnerError: The file cannot be read, or a line is not understood.
    """
    policy = policy or Policy()
    exercises = [one for lesson in (*lessons, *policy.assignments) for one in lesson.exercises]
    exercises += map(catalogue.find, omissions.current().exercises)  # Earlier decisions about them stay in the file.
    maxima: dict[str, float] = {one.id: one.points for one in exercises}
    maxima |= {one.name: one.points for one in policy.assignments if one.rules.marks}
    path = folder / CHANGES
    if not path.exists() or not path.stat().st_size:
        folder.mkdir(parents=True, exist_ok=True)
        write_atomically(path, HEADER)
    table = read_table(path, known)
    if (folder / WORKBOOK).exists():
        if table.rows:
            raise LearnerError(f"{folder} has both {CHANGES} and {WORKBOOK}.", do="delete the one that is out of date")
        path = folder / WORKBOOK
        table = read_table(path, known)
    if named is None or named.resolve() == path.resolve():
        return _parsed(path, table, policy, maxima, adds_up=named is None)
    changes = _parsed(named, read_table(named, known), policy, maxima, adds_up=False)
    if table.rows:
        changes.warnings.append(f"{path.name} in the results folder was ignored, because --changes names {named.name}.")
    return changes


def _parsed(path: Path, table: Table, policy: Policy, maxima: Mapping[str, float], adds_up: bool) -> Adjustments:
    columns = columns_of(path, table)
    found: dict[tuple[str, str], Adjustment] = {}
    changes = Adjustments(found, path.name, adds_up)
    for row, (learner, scope), cells in lines_of(path, table, policy):
        where = f"{path}, line {row.line}"
        subject, version = split_scope(scope)
        change = _with_marks(where, cells, subject, _adjustment(where, cells, subject, policy), maxima)
        if version and (change.points or change.confirmed or cells["belongs_to"]):
            do = "write the mark in the column mark, or empty the cell version"
            raise LearnerError(f"{where}: a version applies only to a mark or a comment.", do=do)
        if cells["belongs_to"]:
            changes.authors.setdefault((learner, catalogue.lesson_of(scope)), []).extend(authors_in(cells))
            if change == Adjustment():
                continue
        if (learner, scope) in found:
            what = f"{learner} and {scope or 'all lessons'}"
            if adds_up:
                raise LearnerError(f"{where}: there is already a line for {what}.", do="merge the two lines")
            changes.warnings.append(f"{path.name}, line {row.line} replaces an earlier line for {what}.")
        found[learner, scope] = change
    for column, name in enumerate(table.header):
        values = [row.cell(column) for row in table.rows]
        if column not in columns.values() and any(values) and not name.startswith("#"):
            message = f"{path.name}: the column {name!r} was ignored; the known columns are {', '.join(KNOWN_COLUMNS)}"
            has_numbers = any(spreadsheets.number(value) is not None for value in values)
            lines = changes.unresolved if has_numbers else changes.warnings
            lines.append(f"{message}. Rename it, or start its name with # to keep it as a note")
    return changes


def lines_of(path: Path, table: Table, policy: Policy) -> Iterator[tuple[Row, tuple[str, str], dict[str, str]]]:
    """Yield each row that is not empty, with its learner and scope, and its cells by column."""
    columns = columns_of(path, table)
    assignments = {one.name.casefold(): one.name for one in policy.assignments}
    for row in table.rows:
        where = f"{path}, line {row.line}"
        cells = _cells(where, table, row, columns)
        learner = printable(" ".join(cells["learner"].split()))
        if not any(cells.values()):
            continue
        if not learner:
            raise LearnerError(f"{where} names no learner.", do="write a name or an ID in the first column")
        scope = assignments.get(cells["lesson"].casefold()) or _scope(where, cells["lesson"], assignments.values())
        if cells["version"]:
            scope = _scope_of_version(where, scope, cells["version"])
        yield row, (learner, scope), cells


def authors_in(cells: Mapping[str, str]) -> list[str]:
    """Return the names in a line's column belongs_to."""
    return [name.strip() for name in cells.get("belongs_to", "").split(";") if name.strip()]


def _scope_of_version(where: str, exercise: str, text: str) -> str:
    found = VERSION.fullmatch(text)
    if not found:
        do = "write a label from submissions.csv, such as v2; if the column holds your own notes, rename it to #version"
        raise LearnerError(f"{where}: {text!r} is not a version.", do=do)
    scope = with_version(exercise, f"v{found['number']}")
    if not SCOPE_WITH_VERSION.fullmatch(scope):
        do = "name an exercise such as 12.1, or empty the cell version"
        raise LearnerError(f"{where}: a version applies to one exercise.", do=do)
    return scope


def read_table(path: Path, known: Spellings = NO_SPELLINGS) -> Table:
    """Read a table of decisions without interpreting its cells."""

    def score(header: Sequence[str], below: Sequence[str]) -> int:
        columns = {COLUMNS.get(letters(name)) for name in header} - {None}
        return len(columns) if "learner" in columns else 0

    return spreadsheets.read(path, score, expected='column named "learner"', known=known)


def columns_of(path: Path, table: Table) -> dict[str, int]:
    """Return the position of each known column."""
    columns: dict[str, int] = {}
    for column, title in enumerate(table.header):
        name = COLUMNS.get(letters(title))
        if name and not title.startswith("#") and columns.setdefault(name, column) != column:
            raise LearnerError(f"{path} has two columns for {name}.", do="merge them")
    return columns


def _cells(where: str, table: Table, row: Row, columns: Mapping[str, int]) -> dict[str, str]:
    """Return a row's cells by column name. If unquoted commas split the comment into several cells, rejoin them."""
    cells = {name: row.cell(columns.get(name)) for name in COLUMNS.values()}
    if not table.overflows(row):
        return cells
    comment = columns.get("comment")
    points = columns.get("points")
    splits_number = points is not None and bool(re.fullmatch(r"[+-]?\d+,\d+", ",".join(row.cells[points : points + 2])))
    if comment != len(table.header) - 1 or (splits_number and table.separator == ","):
        raise LearnerError(
            f"{where} has more cells than the header has columns.",
            do='put a cell that contains a comma in quotation marks, as in "0,5" or "Doe, Jane"',
        )
    separator = table.separator or ","
    return {**cells, "comment": separator.join(row.cells[comment:]).rstrip(f"{separator} ").strip()}


def _scope(where: str, text: str, assignments: Collection[str]) -> str:
    """Normalize a lesson number or an exercise ID, such as "1" to "01". Return "" if `text` means all lessons."""
    if text.lower() in ("", "all"):
        return ""
    if text.upper() in catalogue.STOP_OF_TASK:
        return text.upper()
    found = LESSON.fullmatch(text)
    if found:
        return ".".join(filter(None, [found["lesson"].zfill(2), found["exercise"]]))
    problem = f"{where}: {text!r} is not a lesson or an exercise, and term.toml has no such assignment."
    if DATE.fullmatch(text):
        raise LearnerError(
            problem,
            cause="a spreadsheet turned the number into a date",
            do="write a lesson such as 12 or an exercise such as 12.1, and format the column as text",
        )
    names = f" ({', '.join(assignments)})" if assignments else ""
    raise LearnerError(
        problem,
        cause="the assignment was renamed or removed in term.toml, or a name contains a comma and is not quoted",
        do=f"replace {text!r} in this table with the assignment's present name{names}, or quote the learner's name",
    )


def _adjustment(where: str, cells: Mapping[str, str], scope: str, policy: Policy) -> Adjustment:
    excused = cells["points"].lower() in EXCUSED
    points = 0.0 if excused else spreadsheets.number(cells["points"].lstrip("'") or "0")
    if points is None:
        raise LearnerError(f"{where}: {cells['points']!r} is not a number.", do="write a number such as -1 or 0.5")
    late = cells["late"].lower()
    if late and late not in LATE:
        raise LearnerError(f"{where}: late is {cells['late']!r}.", do="write yes or no, or leave the cell empty")
    is_about_time = bool(late or cells["due"] or cells["submitted"])
    if "." in scope and is_about_time:
        raise LearnerError(f"{where}: lateness applies to a lesson, not to a single exercise.", do="name the lesson")
    extension = dates.duration(cells["due"])
    due = _moment(where, cells["due"], policy) if extension is None else extension
    submitted = _moment(where, cells["submitted"], policy)
    if not scope and (submitted or isinstance(due, datetime.datetime)):
        raise LearnerError(f"{where}: a date applies to one assignment.", do="name it in the column lesson")
    confirmed = bool(cells["points"]) and not points and not late and not excused
    is_remark = is_about_time or not scope
    return Adjustment(points, LATE.get(late), cells["comment"], confirmed, excused, due, submitted, is_remark)


def _with_marks(
    where: str, cells: Mapping[str, str], scope: str, change: Adjustment, maxima: Mapping[str, float]
) -> Adjustment:
    """Return `change` with the values in the columns mark and accept."""
    mark = spreadsheets.number(cells["mark"])
    accepted = spreadsheets.number(cells["accept"])
    if cells["accept"] and (accepted is None or not scope or "." in scope):
        raise LearnerError(f"{where}: accept is not understood.", do="name an assignment, and write its waiting mark")
    if cells["mark"]:
        if scope not in maxima:
            do = "name an exercise such as 12.1; if the column holds your own notes, rename it to #mark"
            raise LearnerError(f"{where}: a mark applies to one exercise.", do=do)
        if mark is None or not 0 <= mark <= maxima[scope]:
            do = f"write a number from 0 to {maxima[scope]}"
            raise LearnerError(f"{where}: {cells['mark']!r} is not a mark for {scope}.", do=do)
        if change.points or change.excused:
            raise LearnerError(f"{where} has both points and a mark.", do="empty one of the two cells")
    return dataclasses.replace(change, mark=mark, accepted=accepted)


def _moment(where: str, text: str, policy: Policy) -> datetime.datetime | None:
    date = text.removesuffix(" 00:00:00")  # A workbook adds this time to a date that has none.
    try:
        return dates.moment(date, policy.time_zone, policy.date_order) if text else None
    except ValueError as error:
        do = f"write a date such as {dates.EXAMPLE}; an extension can also be a duration such as 2 days"
        raise LearnerError(f"{where}: {text!r} {error}.", do=do) from None
