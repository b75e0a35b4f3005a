"""Send a blank written answer to the instructor if the learner added or edited any cell, which may hold the answer."""

from __future__ import annotations

import dataclasses

from labsupport.instructor.grading.collect import Notebook
from labsupport.instructor.grading.gradebook import Filed
from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.node.verdict import Outcome
from labsupport.questions.question import BY_HAND
from labsupport.submissions import written
from labsupport.submissions.assemble import Assembled


def queue(filed: Filed) -> None:
    """Leave such answers to the instructor, in each of the term's folders."""
    for assignment, folders in filed.folders:
        for folder in folders.values():
            for index, one in enumerate(folder.submissions):
                if isinstance(one, Notebook) and (exercises := _blank_beside_added_cells(assignment, one)):
                    answers = [_by_hand(each) if each.exercise in exercises else each for each in one.exercises]
                    folder.submissions[index] = dataclasses.replace(one, exercises=answers)


def _blank_beside_added_cells(assignment: Assignment, one: Notebook) -> list[str]:
    """Return the IDs of the assignment's written questions that a notebook leaves blank, if it has added cells."""
    blank = {answer.exercise for answer in one.exercises if answer.missing == written.BLANK}
    answers = {exercise.id: one.written_answer(exercise) for exercise in assignment.exercises if exercise.id in blank}
    return [exercise for exercise, answer in answers.items() if answer and answer.added]


def _by_hand(answer: Assembled) -> Assembled:
    return dataclasses.replace(answer, missing=BY_HAND, outcome=Outcome.UNKNOWN, is_written=True)
