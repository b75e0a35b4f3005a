"""Merge the order of a notebook's cells, when both sides may have added, deleted and moved some.

Two cells change places if either side has reversed them. That rule can contradict itself, for example if the sides move
one cell in opposite directions. The cell then goes where it breaks the rule least often, and is reported.
A cell that only one side has follows the same cell as it does there.
"""

from __future__ import annotations

import difflib
import itertools
from collections.abc import Sequence


def merged(base: Sequence[str], ours: Sequence[str], theirs: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return every id of `ours` and `theirs` in the merged order, and the ids whose position is disputed."""
    shared = set(base) & set(ours) & set(theirs)
    result, disputed = _with_both_moves(*([one for one in side if one in shared] for side in (base, ours, theirs)))
    for side in (theirs, ours):  # Ours are inserted last, so that a note stays directly below its cell.
        position = 0
        for cell_id in side:
            if cell_id not in result:
                result.insert(position, cell_id)
            position = result.index(cell_id) + 1
    return result, disputed


def moved(before: Sequence[str], after: Sequence[str]) -> list[str]:
    """Return the ids that have changed places, in the order of `after`."""
    before, after = [one for one in before if one in after], [one for one in after if one in before]
    blocks = difflib.SequenceMatcher(None, before, after, autojunk=False).get_matching_blocks()
    unmoved = {cell_id for start, _, size in blocks for cell_id in before[start : start + size]}
    return [cell_id for cell_id in after if cell_id not in unmoved]


def _with_both_moves(base: list[str], ours: list[str], theirs: list[str]) -> tuple[list[str], list[str]]:
    """Merge three orders of the same ids, by inserting each one that we moved into their order."""
    positions = [{cell_id: index for index, cell_id in enumerate(side)} for side in (base, ours, theirs)]

    def precedes(first: str, second: str) -> bool:
        in_base, in_ours, in_theirs = (side[first] < side[second] for side in positions)
        return in_theirs if in_ours == in_base else in_ours

    our_moves = moved(base, ours)
    result = [cell_id for cell_id in theirs if cell_id not in our_moves]
    disputed = []
    for cell_id in our_moves:
        # For each position, count the cells that would be on the wrong side of this one.
        steps = [-1 if precedes(other, cell_id) else 1 for other in result]
        misplaced = list(itertools.accumulate(steps, initial=steps.count(-1)))
        result.insert(misplaced.index(min(misplaced)), cell_id)
        if min(misplaced):
            disputed.append(cell_id)
    return result, disputed
