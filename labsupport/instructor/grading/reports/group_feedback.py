"""Reduce the results of a group's members to one page, which reveals no decision about a single member."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence

from labsupport.instructor.grading.intake.instructor import Adjustment
from labsupport.instructor.grading.results import Paper

MAY_DIFFER = "This page shows what your group has in common. Your own mark is in the gradebook, and may differ."


def shared(exported: Sequence[Paper], members: Sequence[Paper]) -> Paper:
    """Return the result with only the marks and comments that all `members` have. `exported` has the final ones."""
    if len(members) == 1:
        return members[0]
    first = max(exported, key=lambda paper: paper.late_percent)  # An extension is one member's own affair.
    page = _with_shared_changes(first, members, [not paper.excused for paper in members])
    if all(paper.is_final and paper.exported_points == page.exported_points for paper in members if not paper.excused):
        return page
    return dataclasses.replace(page, change=_with_comments(page.change, [*page.change.comments, MAY_DIFFER]))


def _with_shared_changes(first: Paper, members: Sequence[Paper], is_marked: Sequence[bool]) -> Paper:
    marks = []
    for index, mark in enumerate(first.marks):
        change = _shared_change(mark.change, [paper.marks[index].change for paper in members], is_marked)
        if mark.is_by_hand and not (change.award or change.excused):
            # The page needs some mark for a written answer. The lowest promises no member too much.
            points = [paper.marks[index].points for paper in members if paper.marks[index].change.award]
            change = dataclasses.replace(change, mark=min(points, default=0), settles=True)
        marks.append(dataclasses.replace(mark, change=change))
    parts = []
    for index, part in enumerate(first.parts):
        parts.append(_with_shared_changes(part, [paper.parts[index] for paper in members], is_marked))
    change = _shared_change(first.change, [paper.change for paper in members], is_marked)
    return dataclasses.replace(
        first, marks=tuple(marks), parts=tuple(parts), change=change, reopened=(), is_settled=True
    )


def _shared_change(first: Adjustment, changes: Sequence[Adjustment], is_marked: Sequence[bool]) -> Adjustment:
    """Return the shared values. An excused member has no mark to compare, but does read the comments."""
    marked = [change for change, counts in zip(changes, is_marked, strict=True) if counts]
    values = {}
    for name in ("mark", "final", "points", "excused"):
        if all(getattr(change, name) == getattr(first, name) for change in marked):
            values[name] = getattr(first, name)
    # The review appends a group's comment to a learner's own as further lines.
    lines = [set("\n".join(change.comments).splitlines()) for change in changes]
    common = set.intersection(*lines)
    comments = ["\n".join(line for line in text.splitlines() if line in common).strip() for text in first.comments]
    return _with_comments(Adjustment(settles=first.settles, **values), comments)


def _with_comments(change: Adjustment, comments: Sequence[str]) -> Adjustment:
    kept = tuple(filter(None, comments))
    return dataclasses.replace(change, comment="\n".join(kept), comments=kept)
