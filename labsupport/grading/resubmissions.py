"""Decide what the instructor's earlier marks and points mean for a learner's other versions of the work.

Better work is never capped by an earlier decision. A mark that gave credit stays with the answer that it was given
for, and the other answers earn their own points. Only a deduction limits them, and it reaches work that was submitted
later only if the instructor says so. A written answer earns nothing by itself, so its mark is never a deduction.

Each function takes one result per version of a lesson.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterator, Sequence

from labsupport.grading.intake.instructor import Adjustment, Key, Lapsed
from labsupport.grading.results import Mark, Paper


def weighed(versions: Sequence[Paper]) -> Sequence[Paper]:
    """Return the versions' results, in which each mark applies only where the rule above lets it."""
    if not any(mark.change.lapsed for paper in versions for mark in paper.marks):
        return versions
    return _with_earlier_credit(versions)


def contenders(counted: Paper, other: Paper) -> list[Mark]:
    """Return the undecided answers of another version, if full marks for them would make it earn more points."""
    undecided = [mark for mark in other.marks if mark.is_unmarked or (mark.open and not mark.change)]
    if not undecided:
        return []

    def at_best(_: Paper, mark: Mark) -> Adjustment:
        is_open = any(mark is one for one in undecided)
        return dataclasses.replace(mark.change, mark=mark.exercise.points, is_limit=False) if is_open else mark.change

    best = _changed(other, at_best)
    if best.points > counted.points:
        return undecided
    # Optional exercises add nothing to a lesson that has its maximum, but they can make up for another lesson.
    is_tie = best.points == counted.points and best.late_percent <= counted.late_percent
    awards_more = sum(mark.awarded for mark in best.marks) > sum(mark.awarded for mark in counted.marks)
    has_optional = any(mark.exercise.id in other.lesson.rules.optional for mark in other.marks)
    return [mark for mark in undecided if mark.is_unmarked] if has_optional and is_tie and awards_more else []


def is_harmless(lapsed: Lapsed, counted: Paper, versions: Sequence[Paper]) -> bool:
    """Return whether an award can be kept for the work that now counts, without a look at that work.

    It must not lower a result, stack on a better one, or answer a question that the new work has raised.
    """
    on_exercise = [mark for mark in counted.marks if mark.exercise.id == lapsed.subject]
    marks = on_exercise or counted.marks
    reviews = [reason for part in counted.parts or [counted] for reason in part.review]
    if lapsed.is_orphaned or any(mark.open for mark in marks) or (reviews and not on_exercise):
        return False
    if (given := lapsed.change.mark) is not None:
        seen = [mark for paper in versions if paper.version in lapsed.versions for mark in paper.marks]
        is_credit = all(mark.earned <= given for mark in (*marks, *seen) if mark.exercise.id == lapsed.subject)
        return lapsed.has_answer and is_credit
    earlier = [paper for paper in versions if paper.version in lapsed.work]
    return lapsed.change.points > 0 and all(
        _worth(mark.exercise.id, counted.parts or [counted]) <= _worth(mark.exercise.id, earlier) for mark in marks
    )


def _worth(exercise: str, papers: Sequence[Paper]) -> float:
    """Return the fewest points that an exercise has earned in these results, after the late penalty."""
    earned = [(mark.earned, paper) for paper in papers for mark in paper.marks if mark.exercise.id == exercise]
    return min((points * (100 - paper.late_percent) / 100 for points, paper in earned), default=0)


def _with_earlier_credit(versions: Sequence[Paper]) -> Sequence[Paper]:
    """Let a credit outlast a resubmission, unless the instructor might win the learner more by marking the new work."""
    credits = {lapsed.key for _, _, lapsed in _lapsed_marks(versions)}
    for paper, mark, lapsed in _lapsed_marks(versions):
        is_deduction = paper.version in lapsed.versions and mark.earned > (lapsed.change.mark or 0)
        is_only_unreadable = all(other.version in lapsed.work for other in versions)
        has_lapsed_points = any(one.change.points for one in mark.change.lapsed)
        if is_deduction or is_only_unreadable or lapsed.is_orphaned or has_lapsed_points:
            credits.discard(lapsed.key)

    def in_question(paper: Paper, mark: Mark) -> set[Key]:
        """Return the credits that a new answer might deserve too."""
        unseen = [one for one in mark.change.lapsed if one.key in credits and paper.version not in one.work]
        return {one.key for one in unseen if mark.open or mark.earned < (one.change.mark or 0)}

    def restored(paper: Paper, mark: Mark) -> Adjustment:
        change = dataclasses.replace(
            mark.change, lapsed=tuple(one for one in mark.change.lapsed if one.key not in credits)
        )
        for one in mark.change.lapsed:
            if one.key in credits and paper.version in one.versions:
                lines = (*change.lines, *one.change.lines)
                return dataclasses.replace(change, mark=one.change.mark, is_limit=False, lines=lines)
        return change

    def at_best(paper: Paper, mark: Mark) -> Adjustment:
        return Adjustment(mark=mark.exercise.points) if in_question(paper, mark) else restored(paper, mark)

    points = max(_changed(paper, restored).points for paper in versions)
    rivals = [paper for paper in versions if _changed(paper, at_best).points > points]
    credits -= {key for paper in rivals for mark in paper.marks for key in in_question(paper, mark)}
    return [_changed(paper, restored) for paper in versions]


def _lapsed_marks(versions: Sequence[Paper]) -> Iterator[tuple[Paper, Mark, Lapsed]]:
    for paper in versions:
        for mark in paper.marks:
            yield from ((paper, mark, lapsed) for lapsed in mark.change.lapsed if lapsed.change.mark is not None)


def _changed(paper: Paper, change_of: Callable[[Paper, Mark], Adjustment]) -> Paper:
    marks = tuple(dataclasses.replace(mark, change=change_of(paper, mark)) for mark in paper.marks)
    return dataclasses.replace(paper, marks=marks)
