"""Put a mark into the queue if the version that counts may deserve other points than the grader can see.

A blank written answer may stand in a comment or a docstring of the learner's code. And an LMS that deducts for lateness
cannot do so for a file that it has never received. Neither doubt affects which version counts.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence

from labsupport.instructor.grading.collect import Notebook
from labsupport.instructor.grading.results import Mark, Paper
from labsupport.submissions import written
from labsupport.submissions.reasons import Kind, Reason, kind_of


def added(paper: Paper, notebooks: Sequence[Notebook]) -> Paper:
    """Return one learner's result with the doubts about those of `notebooks` that count."""
    if not paper.parts:
        return _added_to_lesson(paper, notebooks)
    parts = tuple(_added_to_lesson(part, notebooks) for part in paper.parts)
    return dataclasses.replace(paper, parts=parts, marks=tuple(mark for part in parts for mark in part.marks))


def is_blank(mark: Mark) -> bool:
    """Return whether a mark is a 0 for a blank written answer, which the instructor has yet to confirm."""
    return kind_of(mark.review) is Kind.BLANK and mark.is_undecided


def _added_to_lesson(part: Paper, notebooks: Sequence[Notebook]) -> Paper:
    copies = [one for one in notebooks if one.hand_in.work == part.version and one.lesson in part.lesson.parts]
    if not copies or not copies[0].begun:
        return part
    if blank := {answer.exercise for answer in copies[0].exercises if answer.missing == written.BLANK}:
        marks = tuple(_as_blank(mark) if mark.exercise.id in blank else mark for mark in part.marks)
        part = dataclasses.replace(part, marks=marks)
    is_outside_lms = not any(one.hand_in.lms for one in copies)
    has_points = any(mark.awarded for mark in part.marks)
    if part.lesson.rules.lms_deducts and part.late and is_outside_lms and has_points:
        part = dataclasses.replace(part, review=(*part.review, Reason(Kind.LATE_OUTSIDE_LMS, name=part.lesson.name)))
    return part


def _as_blank(mark: Mark) -> Mark:
    return mark if mark.is_excused else dataclasses.replace(mark, review=Reason(Kind.BLANK, exercise=mark.exercise.id))
