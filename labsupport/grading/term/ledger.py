"""Remember the marks of the previous run, explain each change, and hold back those that need the instructor's consent.

The ledger never contributes points. It decides only whether a mark may be exported: one that is lower than its last
export, or that would overwrite a mark which was entered in the LMS, waits until the instructor accepts it. So does
one whose added points would stack on a better verdict, one in which an answer has come to earn more than the
instructor's mark for it, and one kept from the LMS whose late penalty falls.

The ledger is saved before any export is written, so no mark can reach the LMS without being recorded here.
"""

from __future__ import annotations

import dataclasses
import datetime
import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.files import write_atomically
from labsupport.grading import records
from labsupport.grading.collect import Notebook
from labsupport.grading.gradebook import Filed, Folder
from labsupport.grading.intake.names import Match
from labsupport.grading.intake.people import first_list
from labsupport.grading.intake.submissions import by_key, index_of
from labsupport.grading.policy.rules import Assignment
from labsupport.grading.reasons import Kind, Reason, joined
from labsupport.grading.reports import comments
from labsupport.grading.reports.comments import Comment
from labsupport.grading.reports.imports import Imports
from labsupport.grading.reports.upload import LmsMark
from labsupport.grading.results import NO_MARK, Change, Hold, HoldReason, Mark, Paper, Results
from labsupport.grading.term.anonymous import is_anonymous
from labsupport.grading.term.downloads import RECORD
from labsupport.grading.term.selection import Selection
from labsupport.grading.term.submitted import short_hash

FILE_NAME = f"{RECORD}/ledger.json"
ROUNDING = 0.0051  # Exports have two decimals.
OTHER_CAUSE = "the class list or the version of the grader changed"
LOST_CAUSE = "a decision from the review has vanished"
KEPT = (
    "the answer to {mark.exercise.id} now earns {mark.earned:g}, but your mark of {mark.awarded:g} was kept because of "
    "--accept or accept_changes; to award the earned points, empty your mark in the review"
)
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

    def is_below(self, other: Score) -> bool:
        """Return whether this has fewer points, or is a smaller share of its maximum."""
        if self.of == other.of or self.points < other.points:
            return self.points < other.points
        # Both marks were rounded, so the same share of two maxima can differ by that much.
        return (self.points + ROUNDING) * other.of < (other.points - ROUNDING) * self.of


@dataclasses.dataclass(frozen=True)
class Row:
    """One learner's mark for one assignment, and everything that it was computed from.

    Attributes:
        shown: The mark as the report of changes shows it.
        ids, work: The `HandIn.id` and `HandIn.work` of its submissions.
        decisions: Hashes of the lines of changes.csv that applied.
        verdicts: The points that each exercise earned, by ID.
        exported: The different marks that were exported and may be in the LMS, the latest last.
        overwritten: The marks in the LMS that the instructor has agreed to replace.
        waiting: Why the mark changed, if it is being held back.
        is_stacked: Whether it is held back because the answers earn more than when the instructor added points.
        counted: The work of the versions that counted.
        accepted: The value in the column accept of changes.csv, once it has been used.
        lms_conflict: The mark in the LMS that the instructor was shown. A line of changes.csv can replace no other.
            It is None in a row from a release that did not record it.
        lms_source: The `LmsMark.source` of the last mark that the LMS showed.
        is_superseded: Whether another mark was exported after that one, and may have replaced it.
        is_in_lms: Whether the LMS has this mark, so that it needs no upload.
        comments: The different comments that were exported to Moodle, the latest last.
        offered_at: The `moodle.last_modified` of its latest worksheet, or None if that was not recorded.
        offered: Hashes of the different rows that were exported with that time.
        is_kept: Whether the instructor has added points to make it equal to a mark that was entered in the LMS.
        other_verdicts: The `verdicts` of each version that did not count, by its work.
        outgrown: The instructor's marks that wait because their answers have come to earn more, by exercise.
        timeless: See `work_without_time`. It is None in a row from a release that did not record it.
        has_former_rules: Whether the mark and its work are as they were before format 7. See `Folder.former_points`.
    """

    shown: str = NO_MARK
    ids: tuple[str, ...] = ()
    work: tuple[str, ...] = ()
    decisions: tuple[str, ...] = ()
    verdicts: dict[str, float] = dataclasses.field(default_factory=dict)
    late_percent: float = 0.0
    exported: tuple[Score, ...] = ()
    overwritten: tuple[str, ...] = ()
    waiting: str = ""
    is_stacked: bool = False
    counted: tuple[str, ...] = ()
    accepted: float | None = None
    lms_conflict: str | None = None
    lms_source: str = ""
    is_superseded: bool = False
    is_in_lms: bool = False
    comments: tuple[Comment, ...] = ()
    offered_at: str | None = None
    offered: tuple[str, ...] = ()
    is_kept: bool = False
    other_verdicts: dict[str, dict[str, float]] = dataclasses.field(default_factory=dict)
    outgrown: dict[str, float] = dataclasses.field(default_factory=dict)
    timeless: tuple[str, ...] | None = None
    has_former_rules: bool = True

    @property
    def work_without_time(self) -> tuple[str, ...]:
        """The work that needs no time from Moodle's worksheet, because an earlier release has exported its mark."""
        if self.timeless is not None:
            return self.timeless
        return self.work if self.exported else ()


@dataclasses.dataclass
class Ledger:
    """The contents of record/ledger.json.

    Attributes:
        rows: The marks by learner and assignment.
        rules: The settings that each assignment had.
        decisions: See `Adjustments.bound`.
        pinned: See `Filing`.
        class_list, class_list_path: The last class list's name in `ClassLists`, and its path in term.toml.
        assigned: The lessons that have ever been in term.toml. One that the instructor deletes is not added again.
        names: The assignments that have ever had exports, which are deleted when they are out of date.
        class_lists: All class lists of the term, in their order of arrival.
        people: The `Owner.key` of each listed learner's name in `rows`.
        addressees: See `Addressees`.
        consents: The `Row.lms_conflict` of each mark that was accepted in the review before its row was stored under
            its present names. `recall` moves them into `rows`.
        totals: The different term totals that were exported, by the learner's ID or else name.
        has_deliveries: Whether `totals` and each `Row.comments` are complete. Earlier releases recorded neither.
        misplaced: The submission's ID and the exercise of each answer that `term.misplaced` has sent to the queue.
        overlooked: The IDs of the submissions that it leaves out. It is None in the ledger of an earlier release.
        canvas: The rows that went to Canvas.
        versions: The `Work.labels` by learner and lesson. A removed version stays, so that no label is used again.
    """

    rows: dict[str, dict[str, Row]] = dataclasses.field(default_factory=dict)
    rules: dict[str, dict[str, str]] = dataclasses.field(default_factory=dict)
    decisions: dict[str, tuple[str, ...]] = dataclasses.field(default_factory=dict)
    pinned: dict[str, str] = dataclasses.field(default_factory=dict)
    history: tuple[Change, ...] = ()
    class_list: str = ""
    class_list_path: str = ""
    assigned: tuple[str, ...] = ()
    names: tuple[str, ...] = ()
    class_lists: tuple[str, ...] = ()
    people: dict[str, str] = dataclasses.field(default_factory=dict)
    addressees: dict[str, str] = dataclasses.field(default_factory=dict)
    consents: dict[str, dict[str, str]] = dataclasses.field(default_factory=dict)
    totals: dict[str, tuple[float, ...]] = dataclasses.field(default_factory=dict)
    has_deliveries: bool = False
    misplaced: tuple[str, ...] = ()
    overlooked: tuple[str, ...] | None = None
    canvas: Imports = dataclasses.field(default_factory=Imports)
    versions: dict[str, dict[str, tuple[str, ...]]] = dataclasses.field(default_factory=dict)

    @classmethod
    def read(cls, out: Path) -> Ledger | None:
        """Return the ledger of a results folder, or None before its first run."""
        return records.read(cls, out / FILE_NAME) if (out / FILE_NAME).exists() else None

    def save(self, out: Path) -> None:
        """Write the ledger into a results folder."""
        (out / RECORD).mkdir(exist_ok=True)
        write_atomically(out / FILE_NAME, records.dumps(self))

    def excerpt(self, assignments: Collection[str]) -> Ledger:
        """Return a copy with only these assignments, into which marks can be entered on trial."""
        rows = {name: {each: own[each] for each in assignments if each in own} for name, own in self.rows.items()}
        return dataclasses.replace(self, rows=rows, history=())

    def rebind(
        self, out: Path, bound: Mapping[str, tuple[str, ...] | None], accepted: Mapping[tuple[str, str], str]
    ) -> bool:
        """Bind decisions to work, or with None release them, and renew consents. Return whether any changed.

        Only the labels of the versions are written too, because the lines name them. The rest of this object may depend
        on a class list that is not stored yet.

        Args:
            accepted: The `Row.lms_conflict` of each mark that was just accepted, by learner and assignment.
        """
        decisions = {key: work for key, work in bound.items() if self.decisions.get(key) != work}
        if not decisions and not accepted:
            return False
        stored = json.loads((out / FILE_NAME).read_bytes())
        self.decisions = {key: work for key, work in {**self.decisions, **decisions}.items() if work is not None}
        stored["decisions"] = self.decisions
        stored["versions"] = stored.get("versions", {}) | self.versions
        for (name, assignment), lms_mark in accepted.items():
            self._renew_consent(name, assignment, lms_mark)
            if row := stored["rows"].get(name, {}).get(assignment):
                row.update(accepted=None, lms_conflict=lms_mark)
            else:
                stored.setdefault("consents", {}).setdefault(name, {})[assignment] = lms_mark
        write_atomically(out / FILE_NAME, json.dumps(stored))
        return True

    def _renew_consent(self, name: str, assignment: str, lms_mark: str) -> None:
        rows = self.rows.setdefault(name, {})
        rows[assignment] = dataclasses.replace(rows.get(assignment, Row()), accepted=None, lms_conflict=lms_mark)

    def recall_conflicts(self, in_lms: Mapping[tuple[str, str], LmsMark]) -> None:
        """Complete the waiting rows of an earlier release with the marks that its last run found in the LMS."""
        for (name, assignment), lms in in_lms.items():
            row = self.rows.get(name, {}).get(assignment)
            if row and row.waiting and row.lms_conflict is None:
                self.rows[name][assignment] = dataclasses.replace(row, lms_conflict=lms.text)

    def recall(self, filed: Filed, reconfirmed: Selection, removed: Collection[str]) -> None:
        """Note in each folder which of its work the instructor has seen in the previous results.

        Learners who have left the class list keep their zeros and excuses, unless their keys are in `removed`. A zero
        that was never final stays only for another section, because it may come from a mistake in the list.
        """
        self._follow_keys(filed)
        self._follow_renaming(filed)
        for name in self.consents.keys() & {owner.name for owner in filed.owners}:
            for accepted, lms_mark in self.consents[name].items():
                self._renew_consent(name, accepted, lms_mark)
        self.consents = {}
        known = {key for rows in self.rows.values() for row in rows.values() for key in row.ids}
        for assignment, folders in filed.folders:
            other_sections = {first_list(owner) for owner, folder in folders.items() if folder.submissions}
            other_sections -= set(map(first_list, filed.expected))
            for owner in filed.former:
                row = self.rows.get(owner.name, {}).get(assignment.name)
                if not row or row.shown == NO_MARK or is_anonymous(owner):
                    continue
                was_final = bool(row.exported) or row.shown == "excused"
                if was_final or first_list(owner) in other_sections:
                    folder = folders.setdefault(owner, Folder())
                    # Work that now has another author leaves no 0 behind.
                    folder.is_kept = not row.work and owner.key not in removed
                    folder.was_final = was_final
            for owner, folder in folders.items():
                folder.is_reconfirmed = reconfirmed.includes(owner.name, assignment.name)
                row = self.rows.get(owner.name, {}).get(assignment.name)
                if row and row.shown != NO_MARK:
                    files = [one.hand_in for one in folder.submissions]
                    folder.seen = frozenset([*row.work, *(file.work for file in files if file.id in known)])
                    folder.counted = frozenset(row.counted)
                    folder.timeless = frozenset(row.work_without_time)

    def recall_versions(self, filed: Filed, downloads: Sequence[str], regraded: Collection[str]) -> None:
        """Label each new version, and note in each folder its labels and a mark that predates them. Follows `recall`.

        Args:
            downloads: The IDs of the downloads, in their order of arrival.
            regraded: The exercises whose marks follow the present rules from now on.
        """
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

        for assignment, folders in filed.folders:
            for owner, folder in folders.items():
                for one in sorted((one for one in folder.submissions if isinstance(one, Notebook)), key=order):
                    self._label(owner.name, {one.lesson: (one.hand_in.work,)})
                folder.labels = self.versions.get(owner.name, {})
                row = self.rows.get(owner.name, {}).get(assignment.name)
                folder.former_points = None
                if not (row and row.has_former_rules and row.exported and row.shown == str(row.exported[-1])):
                    continue
                if not assignment.ids.isdisjoint(regraded):
                    self.rows[owner.name][assignment.name] = dataclasses.replace(row, has_former_rules=False)
                elif {one.hand_in.work for one in folder.submissions} <= set(row.work):
                    folder.former_points = row.exported[-1].points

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
            merged[key] = max(merged.get(key, row), row, key=lambda one: one.exported[-1:])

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
                if old in self.canvas.tables:
                    self.canvas.tables[new] = self.canvas.tables.pop(old)
                for rows in self.rows.values():
                    if old in rows:
                        rows[new] = rows.pop(old)

    def enter(
        self,
        results: Results,
        in_lms: Mapping[tuple[str, str], LmsMark],
        accepted: Selection,
        now: datetime.datetime,
        lost: Mapping[tuple[str, str], Hold],
    ) -> Results:
        """Record this run's marks and their changes. Return `results`, with the marks that must wait held back.

        Args:
            lost: See `reviewed.holds`.
        """
        time = now.isoformat(sep=" ", timespec="seconds")
        edits = {one.name: _edits(self.rules.get(one.name), _settings(one)) for one in results.lessons}
        vanished = {(learner, name) for learner, rows in self.rows.items() for name in rows}
        changes = []
        learners = []
        problems = list(results.problems)
        for learner in results.learners:
            rows = self.rows.setdefault(learner.name, {})
            papers = []
            for paper in learner.papers:
                name = paper.lesson.name
                key = (learner.name, name)
                vanished.discard(key)
                old = rows.get(name, Row())
                # A lost decision cannot be restored after its mark is exported, so accept_changes does not apply.
                is_forced = accepted.names(*key) if key in lost else accepted.includes(*key)
                step = _next(old, paper, edits[name], in_lms.get(key), is_forced, lost.get(key))
                rows[name], holds, why, kept = step
                problems += [f"{learner.name}: {line}" for line in kept]
                if old.has_former_rules and (rows[name].shown, rows[name].work) == (old.shown, old.work):
                    rows[name] = records.replace(rows[name], has_former_rules=True)
                if rows[name].shown != old.shown:
                    if paper.waived and paper.is_final:
                        why += f"; scaled from {paper.points:g} of {paper.of}, without {', '.join(paper.waived)}"
                    changes.append(Change(time, *key, old.shown, rows[name].shown, why))
                papers.append(dataclasses.replace(paper, holds=holds) if holds else paper)
            learners.append(dataclasses.replace(learner, papers=tuple(papers)))
        for owner, name in sorted(vanished):
            old = self.rows[owner][name]
            if old.shown != NO_MARK:
                why = "its submissions, its assignment or the class list changed"
                advice = "; if you imported the mark, delete it in the LMS" if old.exported else ""
                changes.append(Change(time, owner, name, old.shown, NO_MARK, why + advice))
                self.rows[owner][name] = Row(exported=old.exported, comments=old.comments)
        self.rules = {one.name: _settings(one) for one in results.lessons}
        self.names = tuple(sorted({*self.names, *self.rules}))
        self.history += tuple(changes)
        return dataclasses.replace(results, learners=tuple(learners), problems=tuple(problems))


def _earned(row: Row) -> float:
    return sum(row.verdicts.values())


class _Step(NamedTuple):
    """A mark's new row, the reasons to hold the mark back, why it differs from the previous row, and any warnings."""

    row: Row
    holds: tuple[Hold, ...]
    why: str
    warnings: tuple[str, ...] = ()


def _next(old: Row, paper: Paper, edits: str, lms: LmsMark | None, is_forced: bool, lost: Hold | None) -> _Step:
    """Compare a mark with its previous row, and decide whether it may be exported.

    Args:
        is_forced: Whether ``--accept`` or the policy accepts the mark, whatever this run finds in the LMS.
    """
    score = Score(paper.exported_points, paper.lesson.points)
    if lms and lms.source != old.lms_source:
        old = _after_upload(old, lms, paper)
    is_shown = bool(paper.is_final and lms and _shows(lms, score, paper))
    new = Row(
        shown="undecided" if paper.open else "excused" if paper.excused else str(score),
        ids=tuple(sorted({file.id for file in paper.submissions})),
        work=paper.work,
        decisions=tuple(sorted({short_hash(line) for change in paper.changes for line in change.lines})),
        verdicts={mark.exercise.id: mark.earned for mark in paper.marks},
        late_percent=paper.late_percent,
        exported=old.exported,
        overwritten=old.overwritten,
        counted=paper.counted,
        accepted=old.accepted if old.accepted == paper.change.accepted else None,
        lms_conflict="",
        lms_source=old.lms_source,
        is_superseded=old.is_superseded,
        comments=old.comments,
        offered_at=old.offered_at,
        offered=old.offered,
        is_kept=paper.change.points > 0 and (old.is_kept or (is_shown and bool(old.lms_conflict))),
        other_verdicts=_other_verdicts(paper),
        timeless=old.work_without_time,
        has_former_rules=False,
    )
    why = _why(old, new, paper, edits)
    # A new line in changes.csv is the instructor's own word on this mark, unless something else has changed too.
    rulings = {short_hash(line) for change in paper.changes for line in change.rulings}
    is_decided = bool(rulings - set(old.decisions)) and not edits
    has_switched = bool(old.counted) and new.counted != old.counted  # A mark can make another version the best.
    is_decided = is_decided and new.work == old.work and (new.verdicts == old.verdicts or has_switched)
    has_risen = new.work == old.work and _earned(new) > _earned(old) and new.verdicts.keys() == old.verdicts.keys()
    # The points that keep a mark from the LMS may have made up for the penalty.
    has_risen |= new.work == old.work and new.late_percent < old.late_percent and new.is_kept
    is_stacked = paper.adjustment > 0 and not is_decided and (has_risen or old.is_stacked)
    newly_outgrown = _newly_outgrown(old, new, paper)
    outgrown = old.outgrown | newly_outgrown
    if not paper.is_final:
        new = dataclasses.replace(new, is_stacked=is_stacked, outgrown=outgrown)
        return _Step(new, (), next(iter(paper.open), why or "the gradebook export shows EX"))
    is_accepted = is_forced
    if paper.change.accepted == score.points != old.accepted:
        # A regrade can leave the score as it was accepted, and yet raise a question that the instructor has not seen.
        is_accepted |= not (old.waiting and newly_outgrown and not edits)
        new = dataclasses.replace(new, accepted=score.points)
    if lms and is_shown and not old.is_superseded and not any(_shows(lms, one, paper) for one in old.exported):
        is_accepted = True  # A person has entered this very mark in the LMS.
    cause = (
        why or _recalled(old.waiting, paper) or ("the review is settled" if old.shown == "undecided" else OTHER_CAUSE)
    )
    holds = []
    if lost:
        holds.append(lost)
        cause = why or LOST_CAUSE
    if old.exported and score.is_below(old.exported[-1]) and not is_decided:
        message = Reason(Kind.LOWERED, name=paper.lesson.name, before=old.exported[-1], after=score, cause=cause)
        holds.append(Hold(HoldReason.LOWERED, message))
    if is_stacked:
        holds.append(_stacked(paper, score))
    # Only a decision on the exercise itself ends this, because a regrade often comes while other answers are unmarked.
    capped = {one.exercise.id: one for _, one in _deductions(paper) if one.change.mark == outgrown.get(one.exercise.id)}
    holds += map(_outgrown, capped.values())
    if lms and lms.text not in old.overwritten and not _is_ours(lms, paper, old, score):
        if is_forced or ((is_accepted or is_decided) and lms.text == old.lms_conflict):
            new = dataclasses.replace(new, overwritten=(*old.overwritten, lms.text))
        else:
            if not why and not holds:
                cause = f"{lms.system} has the mark {lms.text}, which was entered there"
            holds.append(_overwrites(paper, score, lms))
            new = dataclasses.replace(new, lms_conflict=lms.text)
            is_accepted = False
    if holds and not is_accepted:
        outgrown = {exercise: outgrown[exercise] for exercise in capped}
        new = records.replace(new, shown=f"{score} (waiting)", waiting=cause, is_stacked=is_stacked, outgrown=outgrown)
        return _Step(new, tuple(holds), cause)
    if old.waiting == LOST_CAUSE and not why:
        cause = "you accepted it" if lost else "the decision was restored"
    elif old.waiting and not why:
        cause = (
            "you accepted it" if is_accepted and (capped or not is_shown) else "the mark in the LMS no longer differs"
        )
    if lms and old.exported == (score,) and lms.text not in new.overwritten:
        is_shown = is_shown or _is_deducted(lms, paper, old)
    is_in_lms = is_shown and not old.is_superseded
    exported = (*(one for one in old.exported if one != score), score)
    new = records.replace(new, exported=exported, is_in_lms=is_in_lms, is_superseded=not is_in_lms)
    # Such a mark stays the same, so the report of changes would not mention it.
    kept = (KEPT.format(mark=one) for one in capped.values() if is_forced)
    return _Step(new, (), cause, tuple(kept))


def _other_verdicts(paper: Paper) -> dict[str, dict[str, float]]:
    found: dict[str, dict[str, float]] = {}
    for other in (other for part in paper.parts or (paper,) for other in part.others):
        found.setdefault(other.version, {}).update((mark.exercise.id, mark.earned) for mark in other.marks)
    return found


def _deductions(paper: Paper) -> Iterator[tuple[str, Mark]]:
    """Yield each answer that earns more than the mark which was given for it, with the work of its version."""
    for version in (one for part in paper.parts or (paper,) for one in (*part.others, part)):
        for mark in version.marks:
            if mark.awarded < mark.earned and not (mark.change.is_limit or mark.is_excused):
                yield version.version, mark


def _newly_outgrown(old: Row, new: Row, paper: Paper) -> dict[str, float]:
    """Return the instructor's marks whose answers earn more than the mark, and more than in the previous row."""
    counted = old.counted or (new.counted if new.work == old.work else ())  # Earlier releases did not record it.
    found = {}
    for work, mark in _deductions(paper):
        before = (old.verdicts if work in counted else {}) | old.other_verdicts.get(work, {})
        if mark.earned > before.get(mark.exercise.id, mark.earned):
            found[mark.exercise.id] = mark.change.mark or 0
    return found


def _outgrown(mark: Mark) -> Hold:
    message = Reason(Kind.OUTGROWN, scope=mark.exercise.id, earned=mark.earned, mark=mark.awarded)
    return Hold(HoldReason.OUTGROWN, message)


def _after_upload(row: Row, lms: LmsMark, paper: Paper) -> Row:
    """Return a row without the exports that precede the one which a fresh class list shows in the LMS.

    If the LMS has such a mark later, a person has entered it. Moodle's comment shows which export was uploaded even if
    its mark was edited afterward.
    """
    explained = comments.explained_mark(lms.comment, row.comments)
    shown = [_shows(lms, one, paper) for one in row.exported]
    uploaded = [index for index, one in enumerate(row.exported) if shown[index] or one.points == explained]
    exported = row.exported[max(uploaded, default=0) :]
    overwritten = () if any(shown[max(uploaded, default=0) :]) else row.overwritten
    return records.replace(row, exported=exported, overwritten=overwritten, lms_source=lms.source, is_superseded=False)


def _stacked(paper: Paper, score: Score) -> Hold:
    message = Reason(Kind.STACKED, name=paper.lesson.name, points=paper.adjustment, score=score)
    return Hold(HoldReason.STACKED, message)


def _overwrites(paper: Paper, score: Score, lms: LmsMark) -> Hold:
    message = f"{lms.system} has {lms.text} for {paper.lesson.name}, which {score} would overwrite"
    points = None
    if lms.value is not None:
        points = lms.value / (lms.maximum or score.of) * paper.of
        difference = points - paper.points
        if difference < 0 and lms.system == "Canvas" and _is_late(paper) and not paper.lesson.rules.lms_deducts:
            message += "; if Canvas has deducted for lateness, set lms_deducts = true in term.toml"
        message = Reason(Kind.KEEP_LMS_MARK, conflict=message, points=paper.points_to_add(difference))
    return Hold(HoldReason.OVERWRITES, message, lms.text, points)


def _is_ours(lms: LmsMark, paper: Paper, old: Row, score: Score) -> bool:
    """Return whether the mark in the LMS is this mark or an earlier export, apart from the LMS's own late penalty."""
    return _is_deducted(lms, paper, old) or any(_shows(lms, one, paper) for one in (*old.exported, score))


def _shows(lms: LmsMark, score: Score, paper: Paper) -> bool:
    """Return whether the mark in the LMS is `score`, as precisely as the learner's points can express it."""
    maximum = lms.maximum or score.of
    tolerance = ROUNDING * max(1.0, maximum / (paper.of or maximum))
    return lms.value is not None and abs(lms.value - score.points * maximum / score.of) < tolerance


def _is_deducted(lms: LmsMark, paper: Paper, old: Row) -> bool:
    """Return whether the mark in the LMS may be an earlier export after the LMS's own late penalty."""
    if lms.value is None or not paper.lesson.rules.lms_deducts or not _is_late(paper):
        return False
    return any(lms.value < one.points * (lms.maximum or one.of) / one.of for one in old.exported)


def _is_late(paper: Paper) -> bool:
    return paper.late or any(file.late for file in paper.submissions)


def _why(old: Row, new: Row, paper: Paper, edits: str) -> str:
    """Return which of a mark's inputs have changed, or an empty string."""
    reasons = []
    if added := sorted({file.name for file in paper.submissions if file.work not in old.work}):
        reasons.append(f"new submission {', '.join(added)}")
    if set(old.work) - set(new.work):
        reasons.append("a submission was removed or replaced")
    if old.shown == NO_MARK:
        table = paper.lesson.rules.marks
        return "; ".join(reasons) or (f"entered in {table}" if table else "nothing was submitted")
    if edits:
        reasons.append(edits)
    if new.verdicts != old.verdicts and not reasons:
        reasons.append(_why_verdicts_differ(old, new))
    if paper.lesson.rules.marks and new.decisions != old.decisions:
        reasons.append(Reason(Kind.TABLE_CHANGED, table=paper.lesson.rules.marks))
    elif set(new.decisions) - set(old.decisions):
        reasons.append(Reason(Kind.DECISION_ADDED))
    elif new.decisions != old.decisions:
        reasons.append(Reason(Kind.DECISION_ENDED))
    if new.late_percent != old.late_percent:
        reasons.append(f"the late penalty is now {new.late_percent:g}%")
    return joined(reasons)


def _why_verdicts_differ(old: Row, new: Row) -> str:
    """Return why the answers that count earn other points than before, although the work is the same."""
    if not old.counted or new.counted == old.counted:
        return "the answers were judged again"
    for before, after in ((old, new), (new, old)):
        for work in after.counted:
            if not before.other_verdicts.get(work, {}).items() <= after.verdicts.items():
                return "the answers were judged again, and another version counts"
    return "another version counts"


def _recalled(stored: str, paper: Paper) -> str:
    """Return a result of `_why` with the kinds of its reasons, of which the ledger stores only the text."""
    if not stored:
        return ""
    table = Reason(Kind.TABLE_CHANGED, table=paper.lesson.rules.marks)
    typed = {str(one): one for one in (Reason(Kind.DECISION_ADDED), Reason(Kind.DECISION_ENDED), table)}
    return joined(typed.get(text, text) for text in stored.split("; "))


def _settings(assignment: Assignment) -> dict[str, str]:
    values = {key: getattr(assignment.rules, key) for key in RULES_OF_MARKS}
    texts = {key: f"{value:g}" if isinstance(value, float) else str(value) for key, value in values.items()}
    return texts | {"exercises": " ".join(sorted(assignment.ids)) or assignment.rules.marks}


def _edits(old: Mapping[str, str] | None, new: Mapping[str, str]) -> str:
    keys = [key for key, value in (old or {}).items() if new.get(key) != value]
    if keys == ["exercises"]:  # An exercise may also have been added to its lesson, or deleted from it.
        return "the assignment's exercises changed"
    return f"term.toml: {' and '.join(keys)} changed" if keys else ""
