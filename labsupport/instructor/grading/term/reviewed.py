"""Remember what the review has written into changes.csv, and notice when a value vanishes from there.

A spreadsheet that had the table open saves its older copy over the review's decisions. That looks just like a line
which the instructor has deleted, so the mark is in the queue until the value is restored or its absence is accepted.
The same holds if a value returns that the review has replaced or removed. Any other edited value applies.

The record is a file of its own, because a changed ledger makes each assistant's review read the whole term again.
"""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.files import write_atomically
from labsupport.instructor.grading import record_paths
from labsupport.instructor.grading.decisions import Decisions
from labsupport.instructor.grading.intake import spreadsheets
from labsupport.instructor.grading.intake.changes_table import DECISION_COLUMNS, Cells, ChangesTable, Key
from labsupport.instructor.grading.intake.instructor import NO_CHANGE, Changes, authors_in, split_scope
from labsupport.instructor.grading.intake.submissions import Owner
from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.instructor.grading.results import Results
from labsupport.instructor.grading.term.submitted import short_hash
from labsupport.submissions import records
from labsupport.submissions.reasons import Kind, Reason

# A line holds either of these, so one that takes the other's place is an edit.
ALTERNATIVES = {"mark": "points", "points": "mark"}
NOUNS = {"due": "extension", "submitted": "time of submission", "late": "lateness", "belongs_to": "author"}

MarkKey = tuple[str, str]  # A learner's name and an assignment's.


@dataclasses.dataclass(frozen=True)
class Line:
    """The values that the review has written into one line.

    Attributes:
        cells: The values by column. One that the review has removed is empty.
        settled: The marks for which the loss of its values was accepted, if the line concerns several.
        replaced: The `_digest` of each value that the review has replaced or removed, by column.
    """

    learner: str
    scope: str
    cells: dict[str, str]
    settled: tuple[tuple[str, ...], ...] = ()
    replaced: dict[str, tuple[str, ...]] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass(frozen=True)
class _Contents:
    lines: tuple[Line, ...] = ()


class Loss(NamedTuple):
    """The values of one line that the table no longer has, and the marks that wait for them."""

    key: Key
    cells: Cells
    marks: tuple[MarkKey, ...]


class Reviewed:
    """The contents of record/reviewed.json.

    Attributes:
        lines: The lines by their key in changes.csv.
    """

    def __init__(self, out: Path) -> None:
        self.path = out / record_paths.REVIEWED
        stored = records.read(_Contents, self.path) if self.path.exists() else _Contents()
        self.lines = {(line.learner, line.scope): line for line in stored.lines}
        self._stored = dict(self.lines)

    def save(self) -> None:
        """Write the file, if a line has changed."""
        if self.lines != self._stored:
            write_atomically(self.path, records.dumps(_Contents(tuple(self.lines.values()))))
            self._stored = dict(self.lines)

    def note(self, key: Key, before: Cells, after: Cells) -> None:
        """Note the review's edit of a line. Its lost values stay lost, unless the edit replaces them."""
        line = self.lines.get(key, Line(*key, {}))
        cells = dict(line.cells)
        replaced = dict(line.replaced)
        for column in DECISION_COLUMNS:
            if before.get(column) != after.get(column):
                cells[column] = after.get(column, "")
                older = set(replaced.get(column, ()))
                if column in before:
                    older.add(_digest(before[column]))
                replaced[column] = tuple(sorted(older - {_digest(cells[column])}))
        self.put(key, dataclasses.replace(line, cells=cells, replaced=replaced))

    def put(self, key: Key, line: Line | None) -> None:
        """Replace the record of a line."""
        if line and line.cells:
            self.lines[key] = line
        else:
            self.lines.pop(key, None)

    def follow(self, keys: Iterable[Key], table: ChangesTable) -> None:
        """Adopt the present values of these lines."""
        for key in self.lines.keys() & set(keys):
            line = self.lines[key]
            present = table.lines.get(key, {})
            missing = missing_from(line, present)
            cells = {}
            replaced = {}
            for column, text in line.cells.items():
                if column in missing or _digest(present.get(column, "")) == _digest(text):
                    cells[column] = text
                    replaced[column] = line.replaced.get(column, ())
                elif text and column in present:  # The table has been edited since, so it is not an older copy.
                    cells[column] = present[column]
            self.put(key, Line(*key, cells, line.settled if missing else (), replaced))

    def losses(self, table: ChangesTable, changes: Decisions, assignments: Iterable[Assignment]) -> list[Loss]:
        """Return the values that have vanished from `table`. `changes` must be bound to the term's learners."""
        suspects = {key: line for key, line in self.lines.items() if missing_from(line, table.lines.get(key, {}))}
        assignments = list(assignments)
        named = _named(suspects.values(), changes)
        found = []
        for key, line in suspects.items():
            name, scope = key
            present = dict(table.lines.get(key, {}))
            for owner in named[name, scope]:  # The instructor may have replaced the name by an ID.
                for spelling in changes.spellings(owner, scope):
                    present |= table.lines.get((spelling, scope), {})
            if missing := missing_from(line, present):
                learners = {owner.name for one in (name, *authors_in(missing)) for owner in named[one, scope]}
                subject, _ = split_scope(scope)
                affected = [one.name for one in assignments if subject in ("", one.name, *one.parts, *one.ids)]
                marks = [(learner, one) for learner in sorted(learners) for one in affected]
                found.append(Loss(key, missing, tuple(mark for mark in marks if mark not in line.settled)))
        return found

    def accept(self, losses: Iterable[Loss], is_accepted: Callable[[str, str], bool], results: Results) -> None:
        """Forget the lost values for the marks that the instructor accepts without them."""
        present = {(learner.name, paper.lesson.name) for learner, paper in results.all_papers}
        for loss in losses:
            line = self.lines[loss.key]
            marks = [mark for mark in loss.marks if mark in present]
            accepted = [mark for mark in marks if is_accepted(*mark)]
            if accepted and accepted == marks:
                self.forget(loss)
            else:
                self.put(loss.key, dataclasses.replace(line, settled=(*line.settled, *accepted)))

    def forget(self, loss: Loss) -> None:
        """Stop watching some lost values."""
        line = self.lines[loss.key]
        cells = {column: text for column, text in line.cells.items() if column not in loss.cells}
        replaced = {column: older for column, older in line.replaced.items() if column in cells}
        self.put(loss.key, dataclasses.replace(line, cells=cells, settled=(), replaced=replaced))


def hold_back(results: Results, losses: Sequence[Loss], table: Path) -> Results:
    """Return `results`, in which each mark that has lost a value is in the queue."""
    values = collections.defaultdict(list)
    for loss in losses:
        nouns = " and ".join(NOUNS.get(column, column) for column in loss.cells)
        for mark in loss.marks:
            values[mark].append(f"the {nouns} for {loss.key[1] or 'all assignments'}")
    learners = []
    for learner in results.learners:
        papers = list(learner.papers)
        for index, paper in enumerate(papers):
            if own := values.get((learner.name, paper.lesson.name)):
                reason = Reason(Kind.LOST, table=table.name, what=", ".join(own))
                papers[index] = dataclasses.replace(paper, holds=(*paper.holds, reason))
        learners.append(dataclasses.replace(learner, papers=tuple(papers)))
    return dataclasses.replace(results, learners=tuple(learners))


def missing_from(line: Line, present: Cells) -> Cells:
    """Return the written values that the table has neither kept nor replaced by a new one."""
    returned = {column for column, text in present.items() if _digest(text) in line.replaced.get(column, ())}
    written = {column for column, text in line.cells.items() if text}
    replacements = present.keys() - written - returned
    absent = {column for column in written - present.keys() if ALTERNATIVES.get(column) not in replacements}
    return {column: text for column, text in line.cells.items() if column in absent | returned}


def _digest(text: str) -> str:
    """Return a hash of a value, which stays the same if a spreadsheet writes the number in another way."""
    number = spreadsheets.number(text)
    return short_hash(text if number is None else f"{number:g}")


def _named(lines: Iterable[Line], changes: Decisions) -> dict[tuple[str, str], list[Owner]]:
    """Return the learner whom each name in these lines means, by name and scope, as if the table still had them."""
    keys = [(name, line.scope) for line in lines for name in (line.learner, *authors_in(line.cells))]
    found = collections.defaultdict(list)
    if keys:
        stand_in = Decisions(Changes(dict.fromkeys(keys, NO_CHANGE)), addressees=changes.addressees)
        stand_in.bind(changes.owners)
        for (owner, scope), names in stand_in.addressed.items():
            for name in names:
                found[name, scope].append(owner)
    return found
