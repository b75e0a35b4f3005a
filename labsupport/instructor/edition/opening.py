"""Keep the assignments that have not opened yet out of a term's edition.

A notebook that is missing is noticed and sent later, but a leaked exam cannot be recalled. So `opens` outweighs
``--lessons``, and a term alone adds an instructor's own notebook only if it says when. A notebook goes out whole, and
one that learners already have is never taken away.
"""

from __future__ import annotations

import dataclasses
import datetime
from collections.abc import Collection, Iterator, Sequence

from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError
from labsupport.instructor.edition.selection import file_of, is_added
from labsupport.instructor.edition.term import Term
from labsupport.lessons import catalogue
from labsupport.lessons.route import Assignment

TIME = "%Y-%m-%d %H:%M %Z"


def waiting(plan: Term, now: datetime.datetime) -> list[Assignment]:
    """Return the assignments whose `opens` lies ahead."""
    return [one for one in plan.assignments if one.name in plan.opens and now < plan.opens[one.name]]


def released(
    lessons: Sequence[Lesson], named: Collection[Lesson], plan: Term, earlier: Collection[str], now: datetime.datetime
) -> list[Lesson]:
    """Return those of `lessons` that may go out. ``--lessons`` has `named` some, and learners have the `earlier` files.

    Raises:
        LearnerError: The instructor has not said that learners may have one of their own notebooks now.
    """
    later = waiting(plan, now)
    ready = []
    for lesson in lessons:
        assignments = [one for one in plan.assignments if one.exercises_in(lesson)]
        closed = [one for one in assignments if one in later]
        opened = [one for one in assignments if one not in later]
        is_new = file_of(lesson) not in earlier
        if is_new and any(one.id in plan.unopened for one in lesson.exercises):
            raise LearnerError(
                f"Lesson {lesson.number} had not opened at the last release, so the edition was not written.",
                do="pass the term.toml of your results folder with --term",
            )
        if is_new and closed and not opened:
            continue
        if is_new and is_added(lesson):
            _require_consent(lesson, opened, closed, plan, is_named=lesson in named)
        ready.append(lesson)
    return ready


def _require_consent(
    lesson: Lesson, opened: Sequence[Assignment], closed: Sequence[Assignment], plan: Term, is_named: bool
) -> None:
    if is_named:
        return
    if closed:
        raise LearnerError(
            f"{file_of(lesson)} has work of both {opened[0].name} and {closed[0].name}, which has not opened yet, "
            "so the edition was not written.",
            do=f"give that work its own notebook; or to hand all of it out now, add --lessons {lesson.number}",
        )
    if undated := [one.name for one in opened if one.name not in plan.opens]:
        raise LearnerError(
            f"{undated[0]} would add your notebook {file_of(lesson)}, and has no `opens`, so the edition was not "
            "written.",
            do=f'write when learners may have it below [assignments.{undated[0]}], as in opens = "2027-03-07 09:00"; '
            f"or to hand it out now, add --lessons {lesson.number}",
        )


def without_absent(plan: Term, withheld: Collection[str]) -> Term:
    """Return `plan` without its work in the `withheld` notebooks, so that nothing in the edition leads there."""
    absent = [one for one in catalogue.lessons() if file_of(one) in withheld]
    unopened = {each for one in plan.assignments for lesson in absent for each in one.exercises_in(lesson)}
    if not unopened:
        return plan
    gone = {one.number for one in absent} | {each.id for one in absent for each in one.exercises}
    assignments = []
    for one in plan.assignments:
        if work := tuple(item for item in one.work if item not in gone):
            assignments.append(dataclasses.replace(one, work=work))
    return dataclasses.replace(
        plan, assignments=tuple(assignments), unassigned=plan.unassigned - gone, unopened=frozenset(unopened)
    )


def summary(plan: Term, files: Collection[str], now: datetime.datetime) -> Iterator[str]:
    """Yield a line for each assignment that has not opened, and say which of its notebooks the `files` have anyway."""
    for one in waiting(plan, now):
        lessons = [lesson for lesson in catalogue.assignable() if one.exercises_in(lesson)]
        opens = f"{one.name} opens on {plan.opens[one.name]:{TIME}}"
        if absent := [lesson.number for lesson in lessons if file_of(lesson) not in files]:
            yield f"left out {', '.join(absent)}, because {opens}; run this command again then"
        if present := [catalogue.name_of(lesson.number) for lesson in lessons if file_of(lesson) in files]:
            yield f"{opens}, but the edition already has {', '.join(dict.fromkeys(present))}"
