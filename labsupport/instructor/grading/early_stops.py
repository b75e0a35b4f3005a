"""Recognize answers that look complete but fail an early stage, where one small mistake can cost most of the points.

The later stages have not run, and a submission is never parsed outside the sandbox, so the amount of new code is the
only evidence. It directs the instructor's attention, and affects no mark.
"""

from __future__ import annotations

import functools
import re
from collections import Counter
from typing import NamedTuple

from labsupport.documents import starters
from labsupport.instructor.grading.results import Mark, Results, Status
from labsupport.lessons import catalogue
from labsupport.node.verdict import Cause, Outcome

MAX_CREDIT = 0.5
MIN_WRITTEN = 0.8  # A complete answer adds at least this share of what the reference solution adds to the starter.
COMMENT = re.compile(r'""".*?"""|#[^\n]*', re.DOTALL)
STUB = "NotImplementedError"


class Flag(NamedTuple):
    """An answer that stops early."""

    learner: str
    assignment: str
    exercise: str

    def __str__(self) -> str:
        return f"{self.learner} ({self.exercise})"


def flagged(results: Results) -> list[Flag]:
    """Return the answers that stop early, the latest assignment first, unless the given gradebook has their marks."""
    in_lms = {(row.learner, row.assignment) for row in results.differences if row.status is Status.SAME}
    found = []
    for assignment in reversed(results.lessons):
        for learner, paper in results.papers(assignment):
            if paper.is_final and paper.change.final is None and (learner.name, assignment.name) not in in_lms:
                found += [
                    Flag(learner.name, assignment.name, one.exercise.id) for one in paper.marks if stops_early(one)
                ]
    return found


def stops_early(mark: Mark) -> bool:
    """Return whether to point out an answer. Once the instructor has marked it, there is no need."""
    verdict = mark.verdict
    if verdict.outcome is not Outcome.FAIL or verdict.cause is Cause.UNFINISHED or mark.is_decided or mark.is_excused:
        return False
    has_later_stages = verdict.stages_done + 1 < len(verdict.stages)
    return has_later_stages and verdict.credit <= MAX_CREDIT and looks_complete(mark.exercise.id, mark.code)


@functools.lru_cache(maxsize=4096)
def looks_complete(exercise_id: str, code: str) -> bool:
    """Return whether an answer has no stub left, and about as much new code as the reference solution."""
    starter, reference = _starter_and_reference(exercise_id)
    if not reference:
        return False
    words = _words(code)
    return words[STUB] <= reference[STUB] and (words - starter).total() >= MIN_WRITTEN * (reference - starter).total()


@functools.cache
def _starter_and_reference(exercise_id: str) -> tuple[Counter[str], Counter[str]]:
    for lesson in catalogue.assignable():
        for exercise in (one for one in lesson.exercises if one.id == exercise_id):
            return _words(starters.of_lesson(lesson).get(exercise_id, "")), _words(catalogue.solution_of(exercise))
    return Counter(), Counter()


def _words(code: str) -> Counter[str]:
    return Counter(re.findall(r"\w+", re.sub(f"{STUB}.*", STUB, COMMENT.sub("", code))))
