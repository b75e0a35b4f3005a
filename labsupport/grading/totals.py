"""Combine a learner's marks into the percentage for the term."""

from __future__ import annotations

from collections.abc import Sequence

from labsupport.grading.policy.rules import Policy
from labsupport.grading.results import Paper, Total


def total(papers: Sequence[Paper], policy: Policy) -> Total:
    """Return the weighted mean of the assigned marks, without the excused and the dropped ones.

    The lowest percentages are dropped first. A mark stays if it is the last one, or if dropping it lowers the total.
    """
    has_weights = any(assignment.rules.weight for assignment in policy.assignments)

    def weight(paper: Paper) -> float:
        stated = paper.lesson.rules.weight
        default = 1 if has_weights else paper.lesson.points
        return default if stated is None else stated

    def mean(some: Sequence[Paper]) -> float:
        return sum(weight(paper) * _share(paper) for paper in some) / sum(map(weight, some))

    counted = [paper for paper in papers if paper.lesson.is_assigned and not paper.excused and weight(paper)]
    if not counted:
        return Total()
    droppable = [paper for paper in counted if paper.lesson.rules.droppable]
    dropped = []
    for lowest in sorted(droppable, key=lambda paper: (_share(paper), -weight(paper)))[: policy.drop_lowest]:
        others = [paper for paper in counted if paper is not lowest]
        if others and mean(others) > mean(counted):
            counted = others
            dropped.append(lowest.lesson.name)
    return Total(round(100 * mean(counted), 2), tuple(dropped))


def warnings(policy: Policy) -> list[str]:
    """Return a warning if only some assignments have a weight."""
    lacking = [one.name for one in policy.assignments if one.rules.weight is None]
    if lacking and any(one.rules.weight for one in policy.assignments):
        return [f"These assignments have no weight in term.toml, so each has the weight 1: {', '.join(lacking)}."]
    return []


def _share(paper: Paper) -> float:
    return paper.exported_points / paper.lesson.points
