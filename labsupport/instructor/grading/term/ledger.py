"""Remember the marks of the previous run and what was exported, and explain each change.

The ledger never contributes points. It is saved before any export is written, so no mark can reach the LMS without
being recorded here.
"""

from __future__ import annotations

import dataclasses
import datetime
import re
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.files import write_atomically
from labsupport.instructor.grading import record_paths
from labsupport.instructor.grading.bases import Standing
from labsupport.instructor.grading.collect import Notebook
from labsupport.instructor.grading.gradebook import NO_WORK, Filed, Folder
from labsupport.instructor.grading.intake.names import Match
from labsupport.instructor.grading.intake.people import first_list
from labsupport.instructor.grading.intake.submissions import by_key, index_of
from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.instructor.grading.reports.comments import Comment
from labsupport.instructor.grading.results import NO_MARK, Change, Paper, Results
from labsupport.instructor.grading.term.anonymous import is_anonymous
from labsupport.instructor.grading.term.submitted import short_hash
from labsupport.submissions import records

UNDECIDED = "undecided"
OTHER_CAUSE = "the class list or the version of the grader changed"
RULES_OF_MARKS = (
    "partial",
    "late_percent",
    "late_percent_per_day",
    "grace",
    "cutoff",
    "groups",
    "due",
    "optional",
    "points",
    "seed_failures",
)


class Score(NamedTuple):
    """An exported mark, and the assignment's maximum at that time."""

    points: float
    of: float

    def __str__(self) -> str:
        return f"{self.points:g} of {self.of:g}"


@dataclasses.dataclass(frozen=True)
class Row:
    """One learner's mark for one assignment, and everything that it was computed from.

    Attributes:
        shown: The mark as the report of changes shows it.
        ids, work: The `HandIn.id` and `HandIn.work` of its submissions.
        decisions: Hashes of the lines of changes.csv that applied.
        remarks: The instructor's comments, as in `Paper.comments`.
        verdicts: The points that each exercise earned, by ID.
        counted: The work of the versions that counted.
        other_verdicts: The `verdicts` of each version that did not count, by its work.
        judged, points: See `Paper.standing`. They are None in a row from an earlier format.
        causes: Why the mark differs from the previous one that was written, or that a gradebook showed.
        exported: The different marks that were written and may be in the LMS, the latest last.
        superseded: The earlier marks that were written, and that a gradebook has shown to be replaced.
        lms_text: What the LMS showed when the latest one was written.
        written_with: The name of the gradebook that it was written with, until it is delivered. See `term.receipts`.
        left, left_mark: The values in Canvas that the instructor has left, by learner's ID, and the mark at that time.
        packed, packed_with: The last `page` that was packed for Canvas, and with which gradebook, until it is sent.
        comments: The different comments that were exported to Moodle, the latest last.
        accepted: The value in the column accept of changes.csv, once an export has used it.
        is_unchosen: Whether the last export left the mark out, because it needs the instructor's choice.
        reported: The highest mark in grades.csv since the Export page last listed the marks that fell.
        is_unchecked, is_kept: Whether an earlier format's rules computed the mark, and whether it was typed in the LMS.
            See `term.answers`.
        unasked: See `final_before_doubts`. It is None in a row from an earlier format.
    """

    shown: str = NO_MARK
    ids: tuple[str, ...] = ()
    work: tuple[str, ...] = ()
    decisions: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()
    verdicts: dict[str, float] = dataclasses.field(default_factory=dict)
    late_percent: float = 0.0
    counted: tuple[str, ...] = ()
    other_verdicts: dict[str, dict[str, float]] = dataclasses.field(default_factory=dict)
    judged: float | None = None
    points: float | None = None
    causes: tuple[str, ...] = ()
    exported: tuple[Score, ...] = ()
    superseded: tuple[Score, ...] = ()
    lms_text: str = ""
    written_with: str = ""
    left: dict[str, str] = dataclasses.field(default_factory=dict)
    left_mark: Score | None = None
    packed: str = ""
    packed_with: str = ""
    comments: tuple[Comment, ...] = ()
    accepted: float | None = None
    is_unchosen: bool = False
    reported: float = 0.0
    is_unchecked: bool = False
    is_kept: bool = False
    unasked: tuple[str, ...] | None = None

    @property
    def final_before_doubts(self) -> tuple[str, ...]:
        """The work for which a release without `grading.doubts` has given a final mark."""
        if self.unasked is not None:
            return self.unasked
        return () if self.shown in (UNDECIDED, "excused", NO_MARK) else self.work or (NO_WORK,)

    @property
    def was_written(self) -> bool:
        """Whether the row's mark is the last one that was written."""
        return bool(self.exported) and str(self.exported[-1]) == self.shown

    def is_exported(self, score: Score) -> bool:
        """Return whether the LMS needs no row for this mark, because it was the last one written or its row is left."""
        return not self.is_unchosen and (self.exported[-1:] == (score,) or self.left_mark == score)

    @property
    def page(self) -> str:
        """A hash of everything that the learner's feedback page is made from."""
        verdicts = sorted((exercise, float(points)) for exercise, points in self.verdicts.items())
        return short_hash(self.shown, self.work, self.decisions, self.remarks, verdicts, float(self.late_percent))

    @property
    def standing(self) -> Standing:
        """What the work earned. An earlier format recorded only the verdicts and the penalty."""
        judged = round(sum(self.verdicts.values()) * (100 - self.late_percent) / 100, 2)
        return Standing(self.work, judged if self.judged is None else self.judged, self.points, self.late_percent)

    @property
    def earned(self) -> dict[str, dict[str, float]]:
        """The points of each answer, by exercise and version."""
        found = {exercise: dict.fromkeys(self.counted or self.work, own) for exercise, own in self.verdicts.items()}
        for work, verdicts in self.other_verdicts.items():
            for exercise, own in verdicts.items():
                found.setdefault(exercise, {})[work] = own
        return found


@dataclasses.dataclass
class Ledger:
    """The contents of record/ledger.json.

    Attributes:
        rows: The marks by learner and assignment.
        rules: The settings that each assignment had.
        pinned: See `Filing`.
        class_list, class_list_path: The last class list's name in `ClassLists`, and its path in term.toml.
        assigned: The lessons that have ever been in term.toml. One that the instructor deletes is not added again.
        names: The assignments that have ever had exports, which are deleted when they are out of date.
        class_lists: All class lists of the term, in their order of arrival.
        recent_lists: See `ClassLists.recent`.
        people: The `Owner.key` of each listed learner's name in `rows`.
        addressees: See `Addressees`.
        totals: The different term totals that were exported, by the learner's ID or else name.
        has_deliveries: Whether `totals` and each `Row.comments` are complete. Earlier releases recorded neither.
        has_receipts: Whether `tables` and each `Row.packed` are filled in. See `term.earlier_receipts`.
        unfinished: The `Difference.key` of each row that an export has chosen to write, until a file has it.
        tables: The `wrong_gradebooks.digest_of` of every table that was written for an LMS.
        versions: The `Work.labels` by learner and lesson. A removed version stays, so that no label is used again.
    """

    rows: dict[str, dict[str, Row]] = dataclasses.field(default_factory=dict)
    rules: dict[str, dict[str, str]] = dataclasses.field(default_factory=dict)
    pinned: dict[str, str] = dataclasses.field(default_factory=dict)
    history: tuple[Change, ...] = ()
    class_list: str = ""
    class_list_path: str = ""
    assigned: tuple[str, ...] = ()
    names: tuple[str, ...] = ()
    class_lists: tuple[str, ...] = ()
    recent_lists: tuple[str, ...] = ()
    people: dict[str, str] = dataclasses.field(default_factory=dict)
    addressees: dict[str, str] = dataclasses.field(default_factory=dict)
    totals: dict[str, tuple[float, ...]] = dataclasses.field(default_factory=dict)
    has_deliveries: bool = False
    has_receipts: bool = False
    unfinished: tuple[str, ...] = ()
    tables: tuple[str, ...] = ()
    versions: dict[str, dict[str, tuple[str, ...]]] = dataclasses.field(default_factory=dict)

    @classmethod
    def read(cls, out: Path) -> Ledger | None:
        """Return the ledger of a results folder, or None before its first run."""
        return records.read(cls, out / record_paths.LEDGER) if (out / record_paths.LEDGER).exists() else None

    def save(self, out: Path) -> None:
        """Write the ledger into a results folder."""
        (out / record_paths.RECORD).mkdir(exist_ok=True)
        write_atomically(out / record_paths.LEDGER, records.dumps(self))

    def copy(self) -> Ledger:
        """Return a copy into which marks can be entered on trial."""
        return dataclasses.replace(
            self, rows={name: dict(own) for name, own in self.rows.items()}, totals={**self.totals}
        )

    def remember_comment(self, learner: str, assignment: str, comment: Comment) -> None:
        """Note that a comment was exported to Moodle."""
        row = self.rows[learner][assignment]
        others = [one for one in row.comments if one != comment]
        self.rows[learner][assignment] = records.replace(row, comments=(*others, comment))

    def recall(self, filed: Filed, removed: Collection[str]) -> None:
        """Note in each folder which of its work the instructor has seen in the previous results.

        Learners who have left the class list keep their zeros and excuses, unless their keys are in `removed`. A zero
        that was never final stays only for another section, because it may come from a mistake in the list.
        """
        self._follow_keys(filed)
        self._follow_renaming(filed)
        known = {key for rows in self.rows.values() for row in rows.values() for key in row.ids}
        for assignment, folders in filed.folders:
            other_sections = {first_list(owner) for owner, folder in folders.items() if folder.submissions}
            other_sections -= set(map(first_list, filed.expected))
            for owner in filed.former:
                row = self.rows.get(owner.name, {}).get(assignment.name)
                if not row or row.shown == NO_MARK or is_anonymous(owner):
                    continue
                was_final = bool(row.exported) or row.shown != UNDECIDED
                if was_final or first_list(owner) in other_sections:
                    folder = folders.setdefault(owner, Folder())
                    # Work that now has another author leaves no 0 behind.
                    folder.is_kept = not row.work and owner.key not in removed
                    folder.was_final = was_final
            for owner in filed.owners:
                row = self.rows.get(owner.name, {}).get(assignment.name)
                if row and row.shown != NO_MARK:
                    folder = folders.setdefault(owner, Folder())
                    files = [one.hand_in for one in folder.submissions]
                    folder.seen = frozenset([*row.work, *(file.work for file in files if file.id in known)])
                    folder.counted = frozenset(row.counted)
                    folder.earned = row.earned
                    folder.standing = row.standing
                    folder.unasked = frozenset(row.final_before_doubts)
                    folder.exported = row.exported[-1].points if row.was_written else None

    def recall_versions(self, filed: Filed, downloads: Sequence[str]) -> None:
        """Label each new version, and note in each folder its labels. `downloads` has IDs in their order of arrival."""
        arrivals = {download: place for place, download in enumerate(downloads)}

        def order(one: Notebook) -> tuple[object, ...]:
            file = one.hand_in
            return (
                arrivals.get(file.source, -1),
                file.time.timestamp() if file.time else 0,
                file.late,
                one.name,
                file.work,
            )

        for _, folders in filed.folders:
            for owner, folder in folders.items():
                for one in sorted((one for one in folder.submissions if isinstance(one, Notebook)), key=order):
                    self._label(owner.name, {one.lesson: (one.hand_in.work,)})
                folder.labels = self.versions.get(owner.name, {})

    def _label(self, name: str, versions: Mapping[str, Sequence[str]]) -> None:
        """Give the next labels to those of these versions, by lesson, that have none among a learner's."""
        own = self.versions.setdefault(name, {})
        for lesson, work in versions.items():
            own[lesson] = tuple(dict.fromkeys([*own.get(lesson, ()), *work]))

    def _follow_keys(self, filed: Filed) -> None:
        """Move the rows of each listed learner to the learner's present name."""
        names = {key: owner.name for key, owner in by_key(filed.owners).items()}
        renamed = {old: names[key] for old, key in self.people.items() if names.get(key, old) != old}
        moved = [(new, self.rows.pop(old)) for old, new in renamed.items() if old in self.rows]
        for name, rows in moved:
            self._merge(name, rows)
        labelled = [(new, self.versions.pop(old)) for old, new in renamed.items() if old in self.versions]
        for name, versions in labelled:
            self._label(name, versions)
        self.people = {name: key for key, name in names.items()}

    def _merge(self, name: str, rows: Mapping[str, Row]) -> None:
        """Add rows to a learner's. Two spellings may turn out to be one learner, whose highest export counts."""
        merged = self.rows.setdefault(name, {})
        for key, row in rows.items():
            merged[key] = max(merged.get(key, row), row, key=lambda one: (one.exported[-1:], one.reported))

    def _follow_renaming(self, filed: Filed) -> None:
        """Move the rows of a submitter who was on no class list so far, and those of a renamed assignment."""
        if gone := self.rows.keys() - {owner.name for owner in filed.owners}:
            newcomers = index_of(owner for owner in filed.owners if owner.name not in self.rows)
            authors = {one.hand_in.id: one.hand_in.owner for _, one in filed.submissions if not one.hand_in.is_shared}
            known = set(self.rows)
            for name in sorted(gone):
                found = {authors[key] for row in self.rows[name].values() for key in row.ids if key in authors}
                found = found or set(newcomers.find(name, Match.WORD_ORDER)[1])
                if len(found) == 1 and min(found).name not in known:
                    self._merge(min(found).name, self.rows.pop(name))
                    self._label(min(found).name, self.versions.pop(name, {}))
        names = {_settings(assignment)["exercises"]: assignment.name for assignment, _ in filed.folders}
        for old in self.rules.keys() - names.values():
            if (new := names.get(self.rules[old]["exercises"])) and new not in self.rules:
                self.rules[new] = self.rules.pop(old)
                for rows in self.rows.values():
                    if old in rows:
                        rows[new] = rows.pop(old)

    def enter(self, results: Results, now: datetime.datetime) -> None:
        """Record this run's marks and their changes."""
        time = now.isoformat(sep=" ", timespec="seconds")
        edits = {one.name: _edits(self.rules.get(one.name), _settings(one)) for one in results.lessons}
        vanished = {(learner, name) for learner, rows in self.rows.items() for name in rows}
        changes = []
        for learner in results.learners:
            rows = self.rows.setdefault(learner.name, {})
            for paper in learner.papers:
                name = paper.lesson.name
                vanished.discard((learner.name, name))
                old = rows.get(name, Row())
                new = rows[name] = _next(old, paper)
                if new.shown == old.shown and not paper.open:
                    continue
                why = _why(old, new, paper, edits[name])
                earlier = () if old.was_written else old.causes
                # Of two causes that differ only in a number, such as two late penalties, the later one holds.
                latest = {re.sub(r"[\d.]+", "", cause): cause for cause in (*earlier, *why)}
                causes = [cause for cause in earlier if cause in latest.values() and cause not in why]
                rows[name] = records.replace(new, causes=(*causes, *why))
                if new.shown != old.shown:
                    changes.append(Change(time, learner.name, name, old.shown, new.shown, _cause(old, paper, why)))
        for owner, name in sorted(vanished):
            old = self.rows[owner][name]
            if old.shown != NO_MARK:
                cause = "its submissions, its assignment or the class list changed"
                advice = "; if you imported the mark, delete it in the LMS" if old.exported else ""
                changes.append(Change(time, owner, name, old.shown, NO_MARK, cause + advice))
                self.rows[owner][name] = Row(exported=old.exported, superseded=old.superseded, comments=old.comments)
        self.rules = {one.name: _settings(one) for one in results.lessons}
        self.names = tuple(sorted({*self.names, *self.rules}))
        self.history += tuple(changes)


def decisions_of(paper: Paper) -> tuple[str, ...]:
    """Return the `Row.decisions` of a mark."""
    return tuple(sorted({short_hash(line) for change in paper.changes for line in change.lines}))


def _next(old: Row, paper: Paper) -> Row:
    """Return a mark's row. It keeps what was exported."""
    other_verdicts: dict[str, dict[str, float]] = {}
    for other in (other for part in paper.parts or (paper,) for other in part.others):
        other_verdicts.setdefault(other.version, {}).update((mark.exercise.id, mark.earned) for mark in other.marks)
    score = Score(paper.exported_points, paper.lesson.points)
    standing = paper.standing
    return records.replace(
        old,
        shown=UNDECIDED if paper.open else "excused" if paper.excused else str(score),
        ids=tuple(sorted({file.id for file in paper.submissions})),
        work=paper.work,
        decisions=decisions_of(paper),
        remarks=tuple(paper.comments),
        verdicts={mark.exercise.id: mark.earned for mark in paper.marks},
        late_percent=paper.late_percent,
        counted=paper.counted,
        other_verdicts=other_verdicts,
        judged=standing.judged,
        points=standing.points,
        reported=max(old.reported, score.points) if paper.is_final else old.reported,
        is_unchecked=False,
        is_kept=False,
        unasked=old.final_before_doubts,
    )


def _cause(old: Row, paper: Paper, why: Sequence[str]) -> str:
    """Return what the history says about a change."""
    if paper.open:
        return paper.open[0]
    otherwise = "the gradebook export shows EX" if paper.excused else OTHER_CAUSE
    cause = "; ".join(why) or ("the review is settled" if old.shown == UNDECIDED else otherwise)
    if paper.waived and paper.is_final:
        cause += f"; scaled from {paper.points:g} of {paper.of}, without {', '.join(paper.waived)}"
    return cause


def _why(old: Row, new: Row, paper: Paper, edits: str) -> list[str]:
    """Return which of a mark's inputs have changed."""
    table = paper.lesson.rules.marks
    reasons = []
    if added := sorted({file.name for file in paper.submissions if file.work not in old.work}):
        reasons.append(f"new submission {', '.join(added)}")
    if set(old.work) - set(new.work):
        reasons.append("a submission was removed or replaced")
    if old.shown == NO_MARK:
        return reasons or [f"entered in {table}" if table else "nothing was submitted"]
    if edits:
        reasons.append(edits)
    has_same_version = not old.counted or new.counted == old.counted
    earned = new.earned
    is_judged_again = any(
        earned.get(exercise, {}).get(work, points) != points
        for exercise, own in old.earned.items()
        for work, points in own.items()
        if new.work == old.work and (old.counted or len(old.work) == 1)
    )
    if is_judged_again and not reasons:
        reasons.append("the answers were judged again")
    if table and new.decisions != old.decisions:
        reasons.append(f"its line in {table} or your decision changed")
    elif set(new.decisions) - set(old.decisions):
        reasons.append("your decision")
    elif new.decisions != old.decisions:
        reasons.append("a decision was removed")
    if not has_same_version and (labels := [one.label for one in paper.parts or (paper,) if one.others]):
        reasons.append(f"{' and '.join(labels)} {'counts' if len(labels) == 1 else 'count'}")
    if new.late_percent != old.late_percent:
        reasons.append(f"the late penalty is now {new.late_percent:g}%")
    return reasons


def _settings(assignment: Assignment) -> dict[str, str]:
    values = {key: getattr(assignment.rules, key) for key in RULES_OF_MARKS}
    texts = {key: f"{value:g}" if isinstance(value, float) else str(value) for key, value in values.items()}
    return texts | {"exercises": " ".join(sorted(assignment.ids)) or assignment.rules.marks}


def _edits(old: Mapping[str, str] | None, new: Mapping[str, str]) -> str:
    keys = [key for key, value in (old or {}).items() if new.get(key) != value]
    if keys == ["exercises"]:  # An exercise may also have been added to its lesson, or deleted from it.
        return "the assignment's exercises changed"
    return f"term.toml: {' and '.join(keys)} changed" if keys else ""
