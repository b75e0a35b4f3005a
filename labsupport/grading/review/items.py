"""Select what the review shows: one learner's assignment, and the queue of undecided ones."""

from __future__ import annotations

import datetime
import functools
import urllib.parse
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.grading import resubmissions
from labsupport.grading.assembly.attempts import Part
from labsupport.grading.assembly.written import WrittenAnswer
from labsupport.grading.collect import Notebook
from labsupport.grading.intake.changes_table import Cells, Key
from labsupport.grading.intake.instructor import Lapsed, split_scope, with_version
from labsupport.grading.intake.submissions import HandIn
from labsupport.grading.reasons import Kind, Reason, kind_of
from labsupport.grading.results import HoldReason, Mark, Paper
from labsupport.grading.review.desk import Desk, scopes
from labsupport.grading.term.submitted import short_hash
from labsupport.node.verdict import Verdict

AWARD_COLUMNS = ("mark", "points")
# A new mark counts as the consent that these waiting marks need. See `term.ledger`.
ENDED_BY_A_MARK = (HoldReason.LOWERED, HoldReason.STACKED, HoldReason.OVERWRITES)


def link(page: str, **query: str) -> str:
    """Return the relative address of a page."""
    return f"{page}?{urllib.parse.urlencode(query)}"


class Answer(NamedTuple):
    """One of a learner's different answers to an exercise.

    Attributes:
        mark: Its result in the first of `versions`.
        versions: The results of the versions that have it, the best first.
        scope: The scope of the line that holds its mark and comment. It also names their fields in a form.
        labels: The labels of `versions`, such as "v1, v3", or an empty string if the learner has no other answer.
        counts: Whether the version that counts has it.
        can_win: Whether it is undecided, and a mark could make another version count.
    """

    mark: Mark
    versions: tuple[Paper, ...]
    scope: str
    labels: str
    counts: bool
    can_win: bool

    @property
    def work(self) -> tuple[str, ...]:
        return tuple(sorted({one.version for one in self.versions if one.version}))

    @property
    def name(self) -> str:
        """The exercise's ID, with the labels."""
        return f"{self.mark.exercise.id} {self.labels}".strip()


def in_order(part: Paper) -> list[Paper]:
    """Return the results of all versions of one lesson, in the order of their labels."""
    return sorted([part, *part.others], key=lambda one: one.number)


class Item:
    """One learner's assignment. Its `paper` is None until it has a mark, but it can already take an extension."""

    def __init__(self, desk: Desk, learner: str, assignment: str) -> None:
        if learner not in desk.owners or assignment not in desk.assignments:
            raise LearnerError(f"The results have no {assignment} for {learner}.", do="return to the queue")
        self._desk = desk
        self.owner = desk.owners[learner]
        self.assignment = desk.assignments[assignment]
        self.paper = desk.papers[assignment].get(learner)
        self.files = list({file.id: file for file in self.paper.submissions}.values()) if self.paper else []
        self.parts = (self.paper.parts or (self.paper,)) if self.paper else ()
        self._answers: dict[str, list[Answer]] = {}

    @property
    def link(self) -> str:
        return link("mark", learner=self.owner.name, assignment=self.assignment.name)

    @functools.cached_property
    def answers(self) -> list[Answer]:
        """The learner's different answers to all exercises."""
        return [one for part in self.parts for mark in part.marks for one in self.answers_to(mark.exercise.id)]

    def answers_to(self, exercise: str) -> list[Answer]:
        """Return the learner's different answers to an exercise, the earliest first."""
        if exercise not in self._answers:
            parts = [part for part in self.parts if exercise in part.lesson.ids]
            self._answers[exercise] = self._compared(parts[0], exercise) if parts else []
        return self._answers[exercise]

    def answer(self, scope: str) -> Answer | None:
        """Return the answer whose fields have this scope, or None."""
        return next((one for one in self.answers_to(split_scope(scope)[0]) if one.scope == scope), None)

    def _compared(self, part: Paper, exercise: str) -> list[Answer]:
        same: dict[object, list[tuple[Paper, Mark]]] = {}
        for version in (part, *part.others):
            [mark] = [one for one in version.marks if one.exercise.id == exercise]
            # Lines that were written by hand can give one answer two marks, and each of those needs its field.
            own_mark = None if mark.change.is_limit else mark.change.mark
            same.setdefault((mark.answer, own_mark), []).append((version, mark))
        everything = [mark for pairs in same.values() for _, mark in pairs]
        found: list[Answer] = []
        for pairs in same.values():
            best, mark = pairs[0]
            versions = sorted((version for version, _ in pairs), key=lambda one: one.number)
            taken = {one.scope for one in found}
            scope = self._line_about(mark, taken) or self._free_scope(best, mark, everything, is_only=len(same) == 1)
            labels = ", ".join(one.label for one in versions) if len(same) > 1 else ""
            counts = best is part
            can_win = not counts and any(own in resubmissions.contenders(part, one) for one, own in pairs)
            found.append(Answer(mark, tuple(version for version, _ in pairs), scope, labels, counts, can_win))
        return sorted(found, key=lambda answer: min(one.number for one in answer.versions))

    def _line_about(self, mark: Mark, taken: set[str]) -> str:
        """Return the scope of the learner's line about an answer, or an empty string. One with a mark is first."""
        keys = [key for key in mark.change.subject_of if key in self._keys(key[1]) and key[1] not in taken]
        keys.sort(key=lambda key: ("mark" not in self._desk.table.lines[key], not split_scope(key[1])[1]))
        return keys[0][1] if keys else ""

    def _free_scope(self, version: Paper, mark: Mark, everything: list[Mark], is_only: bool) -> str:
        """Return the scope for an answer that no line is about. It names the version only if that is needed."""
        exercise = mark.exercise.id
        line = self.cells(exercise)
        if not version.label or (is_only and not line):
            return exercise
        is_about_another = any(self.key(exercise) in one.change.subject_of for one in everything)
        # Added points, an excuse, and a mark whose version is gone are shown with the answer that counts.
        if mark is everything[0] and line.keys() & AWARD_COLUMNS and not is_about_another:
            return exercise
        return with_version(exercise, version.label)

    def needs_mark(self, answer: Answer) -> bool:
        """Return whether the queue asks about an answer."""
        if not self.paper or not self.paper.open:
            return False
        for lapsed in (one for one in self.paper.lapsed if one.subject == answer.mark.exercise.id):
            if not set(answer.work) <= set(lapsed.work) if lapsed.has_answer else answer.counts:
                return True
        return answer.can_win or (answer.counts and bool(answer.mark.open) and not answer.mark.is_decided)

    def time_of(self, version: Paper) -> str:
        """Return when a version was submitted, in the time zone of its deadline, or an empty string."""
        time: datetime.datetime | None = version.submitted
        return f"{time.astimezone((version.due or time).tzinfo):%Y-%m-%d %H:%M}" if time else ""

    def label_of(self, file: HandIn) -> str:
        """Return the label of a file's version, or an empty string if its lesson has no other version."""
        versions = (one for part in self.parts if part.others for one in (part, *part.others))
        return next((one.label for one in versions if one.version == file.work), "")

    def labels_of(self, key: Key) -> str:
        """Return the labels of the answer that a line is about, unless its scope says the same."""
        exercise, label = split_scope(key[1])
        labels = next((one.labels for one in self.answers_to(exercise) if key in one.mark.change.subject_of), "")
        return "" if labels == label else labels

    def key(self, scope: str) -> Key:
        """Return the key of the learner's line for a scope. An existing line keeps its spelling of the name."""
        keys = self._keys(scope)
        awarding = [key for key in keys if self._desk.table.lines[key].keys() & {"mark", "points"}]
        return next(iter(awarding or keys), (self.owner.name, scope))

    def _keys(self, scope: str) -> list[Key]:
        names = self._desk.term.changes.spellings(self.owner, scope)
        return [(name, scope) for name in names if (name, scope) in self._desk.table.lines]

    def cells(self, scope: str) -> Cells:
        """Return the learner's line for a scope, which may be empty."""
        return self._desk.table.lines.get(self.key(scope), {})

    def lapsed(self, scope: str) -> Lapsed | None:
        """Return the learner's mark or points for a scope, if they were given for other work and are in the queue."""
        awards = self.paper.lapsed if self.paper else ()
        return next((one for one in awards if (one.learner, one.scope) == self.key(scope)), None)

    def is_withheld(self, scope: str) -> bool:
        """Return whether a line's mark or points were meant for other work, so that the form must not repeat them."""
        cells = self.cells(scope)
        if not self.paper or not cells.keys() & AWARD_COLUMNS:
            return False
        answer = self.answer(scope)
        if answer and self.key(scope) in answer.mark.change.subject_of:
            return False
        if award := self.lapsed(scope):
            return not award.is_harmless
        if any(one.key == self.key(scope) for change in self.paper.changes for one in change.lapsed):
            return True
        is_for_exercise = split_scope(scope)[0] in self.assignment.ids
        return "mark" in cells and is_for_exercise and not (answer and answer.mark.change.mark is not None)

    def shown(self, scope: str) -> Cells:
        """Return the cells of a line that its form shows."""
        withheld = AWARD_COLUMNS if self.is_withheld(scope) else ()
        return {name: text for name, text in self.cells(scope).items() if name not in withheld}

    def questions(self, scope: str) -> list[str]:
        """Return the reasons in the queue that a mark for an answer would settle."""
        paper = self.paper
        answer = self.answer(scope)
        if not paper or not paper.open or not answer:
            return []
        found = [hold.message for hold in paper.holds if hold.reason in ENDED_BY_A_MARK]
        if answer.mark.open in paper.open and not answer.mark.is_by_hand:
            found.append(answer.mark.open)
        if answer.mark.earned:  # Only a deduction reaches the other versions.
            found += [reason for reason in paper.open if kind_of(reason) is Kind.OTHER_VERSION]
        for reason in dict.fromkeys([*paper.open, *(hold.message for hold in paper.holds)]):
            if isinstance(reason, Reason) and split_scope(reason.values.get("scope", ""))[0] == answer.mark.exercise.id:
                found.append(reason)
        return found

    def cells_run(self, answer: Answer) -> tuple[Part, ...]:
        """Return the cells that were run for an answer."""
        assembled = (one for notebook in self._notebooks_with(answer) for one in notebook.exercises)
        return next((one.parts for one in assembled if one.exercise == answer.mark.exercise.id), ())

    def hidden_failure(self, answer: Answer) -> Verdict | None:
        """Return how an answer has failed a hidden test, if it has."""
        stored = (self._desk.verdicts.stored(one, answer.mark.exercise.id) for one in self._notebooks_with(answer))
        return next((one.hidden_failure for one in stored if one), None)

    def _notebooks_with(self, answer: Answer) -> list[Notebook]:
        return [one for one in self._notebooks if one.hand_in.work == answer.versions[0].version]

    @property
    def _notebooks(self) -> list[Notebook]:
        folder = self._desk.folders.get(self.assignment.name, {}).get(self.owner)
        return [one for one in (folder.submissions if folder else ()) if isinstance(one, Notebook)]

    def notebook_in(self, file: HandIn) -> str:
        """Return which notebook of an archive an entry of `files` stands for, or "" if it is no archive."""
        return next((one.name for one in self._notebooks if one.hand_in.id == file.id and one.name != file.name), "")

    def written_answers(self) -> list[tuple[str, list[tuple[WrittenAnswer, HandIn]]]]:
        """Return each question in prose, with the learner's different answers and the first file that has each.

        All versions are read, because only the code decides which one counts. The questions in `answers` are left out.
        """
        questions: dict[tuple[str, str], tuple[str, dict[str, tuple[WrittenAnswer, HandIn]]]] = {}
        for notebook in self._notebooks:
            for answer in notebook.written_answers:
                _, files = questions.setdefault((notebook.lesson, answer.cell), (answer.question, {}))
                if answer.text or answer.added:
                    files.setdefault(answer.digest, (answer, notebook.hand_in))
        for mark in self.paper.marks if self.paper else ():
            if mark.written:
                questions.pop((mark.exercise.id.partition(".")[0], mark.written.cell), None)
        return [(question, list(files.values())) for question, files in questions.values()]

    def typed_mark(self, scope: str) -> str:
        """Return the text in an exercise's field for the mark."""
        cells = self.shown(scope)
        return "EX" if cells.get("points", "").lower().startswith("ex") else cells.get("mark", "")

    @property
    def submitters(self) -> list[str]:
        """The names on the submitted files, as the column belongs_to refers to them."""
        return list(dict.fromkeys(_submitter(file) for file in self.files if file.submitted_as))

    @property
    def lines(self) -> dict[Key, Cells]:
        """All lines about this learner's assignment."""
        versioned = self._desk.term.changes.versioned
        own = [scope for one in sorted(scopes(self.assignment)) for scope in (one, *versioned.get(one, ()))]
        keys = [key for scope in own for key in self._keys(scope)]
        keys += [(name, scope) for name in self.submitters for scope in own]
        return {key: self._desk.table.lines[key] for key in keys if key in self._desk.table.lines}

    def stamp(self, scope: str = "") -> str:
        """Return a hash of the work and the decisions that a form shows, by which a stale form is recognized."""
        paper = self.paper
        work = [sorted(file.id for file in self.files), paper and [(one.earned, one.code) for one in paper.marks]]
        shown: object
        if scope:
            answer = self.answer(scope)
            shown = [scope, answer and answer.work, self.cells(scope), self.questions(scope)]
        else:
            fields = [(one.scope, one.work, one.mark.earned) for one in self.answers]
            shown = [self.lines, fields, paper and (paper.points, paper.held, paper.lapsed)]
        return short_hash(self.owner.name, self.assignment.name, work, shown)

    @property
    def position(self) -> tuple[bool, bool, int, int]:
        """Its place in the queue. Unidentified files come first, because they hold back other learners' zeros."""
        is_identified = not any(file.doubt for file in self.files)
        column = list(self._desk.assignments).index(self.assignment.name)
        return is_identified, not self.files, column, self._desk.ranks[self.owner.name]


def _submitter(file: HandIn) -> str:
    return f"{file.submitted_as} ({file.lms.id})" if file.lms and file.lms.id else file.submitted_as


def queue(desk: Desk) -> list[Item]:
    """Return the marks that need a decision."""
    found = [Item(desk, name, each) for each, own in desk.papers.items() for name, paper in own.items() if paper.open]
    return sorted(found, key=lambda item: item.position)
