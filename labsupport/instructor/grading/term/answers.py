"""Answer the queue's questions without the review: for ``--reconfirm``, and to keep the marks of an earlier format.

Earlier formats had other rules. Instead of replaying those, the first run compares each stored mark with the one that
it computes from the same work and decisions. If they differ, it writes the decision that leads to the stored mark.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from labsupport.instructor.grading.decisions import Decisions, Edit
from labsupport.instructor.grading.intake.instructor import Key
from labsupport.instructor.grading.intake.submissions import Owner
from labsupport.instructor.grading.results import Paper, Results
from labsupport.instructor.grading.term.ledger import Ledger, Row, decisions_of
from labsupport.instructor.grading.term.selection import Selection
from labsupport.submissions.reasons import Kind

KEPT = (
    "An earlier release computed these marks by other rules. To keep them, a decision was added to {table}, which you "
    "can remove in the review: {marks}."
)


class Answerer:
    """Chooses edits in rounds, because one decision can raise the next question.

    Attributes:
        kept: The learner and the assignment of each stored mark that needed a decision.
    """

    def __init__(self, ledger: Ledger, reconfirmed: Selection, owners: Iterable[Owner]) -> None:
        self._ledger = ledger
        self._reconfirmed = reconfirmed
        self._owners = {owner.name: owner for owner in owners}
        self._made: list[Edit] = []
        self._is_unchanged: dict[tuple[str, str], bool] = {}
        self.kept: dict[str, None] = {}

    def edits(self, results: Results, decisions: Decisions) -> list[Edit]:
        """Return the edits for these marks that no earlier round has made."""
        found = []
        for learner, paper in results.all_papers:
            key = (learner.name, paper.lesson.name)
            row = self._ledger.rows.get(learner.name, {}).get(paper.lesson.name, Row())
            # Only the first round sees the decisions as the earlier release did.
            if self._is_unchanged.setdefault(key, row.is_unchecked and _is_unchanged(row, paper)):
                candidates = _keeping(row, paper, self._owners[learner.name], decisions)
                if edit := next((one for one in candidates if one not in self._made), None):
                    found.append(edit)
                    self.kept[", ".join(key)] = None
            elif self._reconfirmed.includes(*key):
                found += [one for one in _reconfirming(paper) if one not in self._made]
        self._made += found
        return found


def _reconfirming(paper: Paper) -> Iterator[Edit]:
    """Yield the edits that extend the earlier decisions to the present work."""
    for key in (key for change in paper.changes for key in change.awards):
        yield Edit(key, {}, seen=paper.work, confirms=True)
    yield from (question.keep.edit for question in paper.questions)


def _is_unchanged(row: Row, paper: Paper) -> bool:
    """Return whether a mark has the inputs from which an earlier release computed it."""
    verdicts = {mark.exercise.id: mark.earned for mark in paper.marks}
    # Another version can count only because the rules differ, and then it has other verdicts.
    has_same_verdicts = verdicts == row.verdicts or (bool(row.counted) and paper.counted != row.counted)
    return (paper.work, decisions_of(paper)) == (row.work, row.decisions) and has_same_verdicts and not paper.holds


def _keeping(row: Row, paper: Paper, owner: Owner, decisions: Decisions) -> Iterator[Edit]:
    """Yield the edits that may restore a stored mark, from the narrowest decision to a final mark."""
    stored = row.shown.partition(" of ")[0]
    name = next(iter(decisions.spellings(owner, paper.lesson.name)), owner.name)
    key: Key = (name, paper.lesson.name)
    if row.is_kept and paper.change.final is None:
        # The added points stood for a mark that was typed in the LMS.
        yield Edit(key, {"points": "", "mark": stored}, seen=paper.work)
    if paper.excused or (not paper.open and paper.exported_points == float(stored)):
        return
    for question in paper.questions:
        # A credit stayed with its answer, and a deduction limited the other answers too.
        yield question.drop.edit if question.reason.kind is Kind.CREDIT else question.keep.edit
    is_only_in_doubt = paper.exported_points == float(stored) and not any(
        mark.is_unmarked for part in paper.parts or (paper,) for one in (part, *part.others) for mark in one.marks
    )
    if is_only_in_doubt:
        yield Edit(key, {} if paper.change.points else {"points": "0"}, seen=paper.work, confirms=True)
    yield Edit(key, {"mark": stored}, seen=paper.work)
