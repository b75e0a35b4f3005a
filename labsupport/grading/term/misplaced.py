"""Send a blank written answer to the instructor if the learner added or edited any cell, which may hold the answer.

A 0 that was exported before this applied to it stays final, unless the instructor asks for a regrade.
"""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Collection

from labsupport.grading.assembly import written
from labsupport.grading.collect import Notebook
from labsupport.grading.gradebook import Filed
from labsupport.grading.policy.rules import Assignment
from labsupport.grading.term.ledger import Ledger, Row
from labsupport.node.verdict import Outcome
from labsupport.questions.question import BY_HAND

KEPT = (
    "These learners left {exercise} blank, but added or edited other cells: {learners}. Their marks were already "
    "exported, and were kept. To send those answers to the queue, add --regrade."
)


def queued(filed: Filed, ledger: Ledger, regraded: Collection[str]) -> Filed:
    """Return `filed` with such answers left to the instructor, and note them in `ledger`, so that they stay so.

    Args:
        regraded: The exercises for which even an exported 0 is reopened.
    """
    keys = set(ledger.misplaced)
    blanks = []
    kept = _leave_out_overlooked(filed, ledger, regraded)
    for assignment, folders in filed.folders:
        for owner, folder in folders.items():
            row = ledger.rows.get(owner.name, {}).get(assignment.name, Row())
            for index, one in enumerate(folder.submissions):
                for exercise in _blank_beside_added_cells(assignment, one) if isinstance(one, Notebook) else ():
                    key = f"{one.hand_in.id} {exercise}"
                    blanks.append((owner, folder, index, exercise, key))
                    if exercise in regraded or not (row.exported and one.hand_in.work in row.work):
                        keys.add(key)
    # The members of a group share a file, so all keys must be known before any is used.
    for owner, folder, index, exercise, key in blanks:
        one = folder.submissions[index]
        if key in keys and isinstance(one, Notebook):
            folder.submissions[index] = _left_to_instructor(one, exercise)
        else:
            kept.setdefault(exercise, set()).add(owner.name)
    ledger.misplaced = tuple(sorted(keys))
    warnings = [KEPT.format(exercise=key, learners="; ".join(sorted(own))) for key, own in kept.items()]
    return dataclasses.replace(filed, warnings=[*filed.warnings, *warnings])


def _leave_out_overlooked(filed: Filed, ledger: Ledger, regraded: Collection[str]) -> dict[str, set[str]]:
    """Remove the copies that an earlier release did not grade, because they have added cells but no answer.

    Grading one now would reopen an exported mark. Return the names of the copies' owners, by blank question.
    """
    kept = collections.defaultdict(set)
    overlooked = set()
    for assignment, folders in filed.folders:
        for owner, folder in folders.items():
            row = ledger.rows.get(owner.name, {}).get(assignment.name, Row())
            notebooks = [one for one in folder.submissions if isinstance(one, Notebook)]
            exported = {one.hand_in.source for one in notebooks if row.exported and one.hand_in.work in row.work}
            for one in notebooks:
                if ledger.overlooked is None:
                    is_overlooked = one.hand_in.source in exported and one.hand_in.work not in row.work
                else:
                    is_overlooked = one.hand_in.id in ledger.overlooked
                exercises = _blank_beside_added_cells(assignment, one) if is_overlooked and not one.begun else []
                if exercises and not any(exercise in regraded for exercise in exercises):
                    folder.submissions.remove(one)
                    overlooked.add(one.hand_in.id)
                    for exercise in exercises:
                        kept[exercise].add(owner.name)
    ledger.overlooked = tuple(sorted(overlooked))
    return kept


def _blank_beside_added_cells(assignment: Assignment, one: Notebook) -> list[str]:
    """Return the IDs of the assignment's written questions that a notebook leaves blank, if it has added cells."""
    blank = {answer.exercise for answer in one.exercises if answer.missing == written.BLANK}
    answers = {exercise.id: one.written_answer(exercise) for exercise in assignment.exercises if exercise.id in blank}
    return [exercise for exercise, answer in answers.items() if answer and answer.added]


def _left_to_instructor(one: Notebook, exercise: str) -> Notebook:
    answers = [
        dataclasses.replace(answer, missing=BY_HAND, outcome=Outcome.UNKNOWN, is_written=True)
        if answer.exercise == exercise
        else answer
        for answer in one.exercises
    ]
    return dataclasses.replace(one, exercises=answers)
