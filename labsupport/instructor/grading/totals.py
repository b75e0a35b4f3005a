"""Combine a learner's marks into the percentage for the term."""

from __future__ import annotations

import datetime
from collections.abc import Sequence

from labsupport.instructor.grading.policy.rules import Policy
from labsupport.instructor.grading.results import Paper, Total

TOLERANCE = 1e-12  # Rounding errors must not make a mark seem lower than the mean of equal marks.


def total(papers: Sequence[Paper], policy: Policy, now: datetime.datetime) -> Total:
    """Return the highest weighted mean of the assigned marks that the policy allows.

    Up to `drop_lowest` marks may be left out, and so may any mark that is not due yet. Because the best choice counts,
    neither a better mark nor a later deadline can lower the total.
    """
    marks = {one.lesson.name: one for one in papers if one.lesson.is_assigned and not one.excused}
    weights = {name: weight for name, paper in marks.items() if (weight := policy.weight(paper.lesson))}
    if not weights:
        return Total()
    pending = {name for name, paper in marks.items() if paper.due and now <= paper.due + paper.lesson.rules.grace}

    def mean(names: Sequence[str]) -> float:
        return sum(weights[name] * _share(marks[name]) for name in names) / sum(weights[name] for name in names)

    # Dinkelbach's method: leave out the marks that pull the present mean down the most, until the mean stops rising.
    counted = list(weights)
    while True:
        level = mean(counted)
        pulls = sorted((weight * (_share(marks[name]) - level), name) for name, weight in weights.items())
        below = [name for _, name in pulls if _share(marks[name]) < level - TOLERANCE]
        droppable = [name for name in below if name not in pending and marks[name].lesson.rules.droppable]
        left_out = pending.intersection(below).union(droppable[: policy.drop_lowest])
        better = [name for name in weights if name not in left_out]
        if mean(better) <= level:
            break
        counted = better
    dropped = tuple(name for name in weights if name not in counted and name not in pending)
    return Total(round(100 * level, 2), dropped, tuple((name, weights[name]) for name in counted))


def warnings(policy: Policy) -> list[str]:
    """Return a warning if only some assignments have a weight."""
    lacking = [one.name for one in policy.assignments if one.rules.weight is None]
    if lacking and any(one.rules.weight for one in policy.assignments):
        return [f"These assignments have no weight in term.toml, so each has the weight 1: {', '.join(lacking)}."]
    return []


def _share(paper: Paper) -> float:
    return paper.exported_points / paper.lesson.points
