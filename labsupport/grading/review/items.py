"""Select what the review shows: one learner's assignment, and the queue of undecided ones."""

from __future__ import annotations

import urllib.parse

from labsupport.errors import LearnerError
from labsupport.grading.assembly.assemble import Assembled
from labsupport.grading.assembly.attempts import Part
from labsupport.grading.assembly.written import WrittenAnswer
from labsupport.grading.collect import Notebook
from labsupport.grading.intake.changes_table import Cells, Key
from labsupport.grading.intake.instructor import Lapsed
from labsupport.grading.intake.submissions import HandIn
from labsupport.grading.reasons import Kind, Reason, kind_of
from labsupport.grading.results import HoldReason
from labsupport.grading.review.desk import Desk, scopes
from labsupport.grading.term.submitted import short_hash
from labsupport.node.verdict import Verdict

AWARD_COLUMNS = ("mark", "points", "comment")
# A new mark counts as the consent that these waiting marks need. See `term.ledger`.
ENDED_BY_A_MARK = (HoldReason.LOWERED, HoldReason.STACKED, HoldReason.OVERWRITES)


def link(page: str, **query: str) -> str:
    """Return the relative address of a page."""
    return f"{page}?{urllib.parse.urlencode(query)}"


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

    @property
    def link(self) -> str:
        return link("mark", learner=self.owner.name, assignment=self.assignment.name)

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
        """Return whether a line was written for other work, so that saving the form must not repeat it."""
        if not self.paper or not self.cells(scope):
            return False
        if award := self.lapsed(scope):
            return not award.is_harmless
        lapsed = {(one.learner, one.scope) for change in self.paper.changes for one in change.lapsed}
        is_outgrown = any(mark.exercise.id == scope and mark.change.mark is None for mark in self.paper.marks)
        return self.key(scope) in lapsed or (is_outgrown and "mark" in self.cells(scope))

    def shown(self, scope: str) -> Cells:
        """Return the cells of a line that its form shows."""
        withheld = AWARD_COLUMNS if self.is_withheld(scope) else ()
        return {name: text for name, text in self.cells(scope).items() if name not in withheld}

    def questions(self, exercise: str) -> list[str]:
        """Return the reasons in the queue that a mark for an exercise would settle."""
        paper = self.paper
        if not paper or not paper.open:
            return []
        found = [hold.message for hold in paper.holds if hold.reason in ENDED_BY_A_MARK]
        marks = [mark for mark in paper.marks if mark.exercise.id == exercise and not mark.is_by_hand]
        found += [mark.open for mark in marks if mark.open in paper.open]
        found += [reason for reason in paper.open if kind_of(reason) is Kind.OTHER_VERSION]
        reasons = dict.fromkeys([*paper.open, *(hold.message for hold in paper.holds)])
        found += [one for one in reasons if isinstance(one, Reason) and one.values.get("scope") == exercise]
        return found

    def parts(self, exercise: str) -> tuple[Part, ...]:
        """Return the cells that were run for the answer that counts."""
        return next((answer.parts for _, answer in self._counted(exercise)), ())

    def hidden_failure(self, exercise: str) -> Verdict | None:
        """Return how the answer that counts has failed a hidden test, if it has."""
        stored = (self._desk.verdicts.stored(notebook, exercise) for notebook, _ in self._counted(exercise))
        return next((one.hidden_failure for one in stored if one), None)

    def _counted(self, exercise: str) -> list[tuple[Notebook, Assembled]]:
        counted = self.paper.counted if self.paper else ()
        notebooks = [one for one in self._notebooks if one.hand_in.work in counted]
        return [(one, answer) for one in notebooks for answer in one.exercises if answer.exercise == exercise]

    @property
    def _notebooks(self) -> list[Notebook]:
        folder = self._desk.folders.get(self.assignment.name, {}).get(self.owner)
        return [one for one in (folder.submissions if folder else ()) if isinstance(one, Notebook)]

    def notebook_in(self, file: HandIn) -> str:
        """Return which notebook of an archive an entry of `files` stands for, or "" if it is no archive."""
        return next((one.name for one in self._notebooks if one.hand_in.id == file.id and one.name != file.name), "")

    def written_answers(self) -> list[tuple[str, list[tuple[WrittenAnswer, HandIn]]]]:
        """Return each question in prose, with the learner's different answers and the first file that has each.

        All versions are read, because only the code decides which one counts. A question with points is left
        out if its mark already shows the only answer.
        """
        questions: dict[tuple[str, str], tuple[str, dict[str, tuple[WrittenAnswer, HandIn]]]] = {}
        for notebook in self._notebooks:
            for answer in notebook.written_answers:
                _, files = questions.setdefault((notebook.lesson, answer.cell), (answer.question, {}))
                if answer.text or answer.added:
                    files.setdefault(answer.digest, (answer, notebook.hand_in))
        for mark in self.paper.marks if self.paper else ():
            if mark.written:
                key = (mark.exercise.id.partition(".")[0], mark.written.cell)
                if key in questions and questions[key][1].keys() <= {mark.written.digest}:
                    del questions[key]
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
        own = sorted(scopes(self.assignment))
        keys = [key for scope in own for key in self._keys(scope)]
        keys += [(name, scope) for name in self.submitters for scope in own]
        return {key: self._desk.table.lines[key] for key in keys if key in self._desk.table.lines}

    def stamp(self, exercise: str = "") -> str:
        """Return a hash of the work and the decisions that a form shows, by which a stale form is recognized."""
        paper = self.paper
        work = [sorted(file.id for file in self.files), paper and [(one.earned, one.code) for one in paper.marks]]
        shown: object
        if exercise:
            shown = [self.cells(exercise), self.questions(exercise)]
        else:
            shown = [self.lines, paper and (paper.points, paper.held, paper.lapsed)]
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
