"""Send a blank written answer to the instructor if a new or edited cell stands beside it.

One notebook cannot show whether the learner edited a cell, or the instructor reworded it after the handout. So a cell
counts as handed out if another learner, who did answer the question, has it too. Two learners can also make the same
edit, such as ticking a box, so a warning names the learners whose 0 rests on that.
"""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Collection, Iterator, Mapping

from labsupport.grading.assembly import written
from labsupport.grading.assembly.written_cells import WrittenCell
from labsupport.grading.collect import Notebook
from labsupport.grading.gradebook import Filed, Folder
from labsupport.grading.intake.submissions import Owner
from labsupport.grading.policy.rules import Assignment
from labsupport.grading.term.ledger import Ledger, Row
from labsupport.node.verdict import Outcome
from labsupport.questions.question import BY_HAND, Question

NOTE = "the answer's cell was not filled in, so the new or edited cells beside it are shown"
KEPT = (
    "These learners left {exercise} blank, but have a new or edited cell beside it: {learners}. "
    "Their marks were already exported, and were kept. To read those cells in the review, add --regrade."
)
SHARED = (
    "These learners left {exercise} blank, beside a cell that differs from yours: {learners}. That cell does not "
    "count as their answer, because a learner who answered has it too. Unless you changed it after the handout, look "
    "at their files."
)


def queued(filed: Filed, ledger: Ledger, regraded: Collection[str]) -> Filed:
    """Return `filed` with such cells as the answers, and note those in `ledger`, so that they stay answers.

    Args:
        regraded: The exercises for which even an exported 0 is reopened.
    """
    keys = set(ledger.misplaced)
    kept = collections.defaultdict(set)
    for assignment, folders in filed.folders:
        found = list(_misplaced(assignment, folders))
        for owner, folder, index, question, cells in found:
            file = folder.submissions[index].hand_in
            row = ledger.rows.get(owner.name, {}).get(assignment.name, Row())
            if cells and (question.id in regraded or not (row.exported and file.work in row.work)):
                keys.add(f"{file.id} {question.id}")
        for owner, folder, index, question, cells in found:
            one = folder.submissions[index]
            if cells and isinstance(one, Notebook) and f"{one.hand_in.id} {question.id}" in keys:
                folder.submissions[index] = _answered(one, question, cells)
            else:
                kept[KEPT if cells else SHARED, question.id].add(owner.name)
    ledger.misplaced = tuple(sorted(keys))
    warnings = [text.format(exercise=key, learners="; ".join(sorted(own))) for (text, key), own in kept.items()]
    return dataclasses.replace(filed, warnings=[*filed.warnings, *warnings])


def _misplaced(
    assignment: Assignment, folders: Mapping[Owner, Folder]
) -> Iterator[tuple[Owner, Folder, int, Question, tuple[WrittenCell, ...]]]:
    """Yield each blank answer's owner, folder, index among the submissions and question, and the cells that count."""
    questions = {one.id: one for one in assignment.exercises if isinstance(one, Question)}
    blank = []
    answered_by: dict[tuple[str, str, str], set[Owner]] = collections.defaultdict(set)
    for owner, folder in folders.items():
        for index, one in enumerate(folder.submissions):
            for answer in one.exercises if isinstance(one, Notebook) else ():
                if answer.missing == written.BLANK and answer.beside and answer.exercise in questions:
                    blank.append((owner, folder, index, answer))
                elif answer.is_written:
                    for name, cell in answer.beside:
                        answered_by[answer.exercise, name, cell.text].add(one.hand_in.owner)
    for owner, folder, index, answer in blank:
        cells = [cell for name, cell in answer.beside if answered_by[answer.exercise, name, cell.text] <= {owner}]
        yield owner, folder, index, questions[answer.exercise], tuple(cells)


def _answered(one: Notebook, question: Question, cells: tuple[WrittenCell, ...]) -> Notebook:
    text = written.as_text(cells)
    answers = [
        dataclasses.replace(
            each, code=text, missing=BY_HAND, outcome=Outcome.UNKNOWN, problems=(NOTE,), is_written=True
        )
        if each.exercise == question.id
        else each
        for each in one.exercises
    ]
    texts = tuple(
        each._replace(text=text, cells=cells) if each.cell == question.cell else each for each in one.written_answers
    )
    return dataclasses.replace(one, exercises=answers, written_answers=texts)
