"""Exempt a notebook from a test case for a requirement that was added after the notebook was released.

As in `editions`, the evidence for the release is the notebook's cells. Only the last case of a check can be excused,
because a check stops at its first failure and the answer must have passed all the other cases.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence

from labsupport.node.verdict import CLEARED, Outcome, Verdict
from labsupport.submissions.assemble import Assembled
from labsupport.submissions.notebooks import Cell


@dataclasses.dataclass(frozen=True)
class LaterRequirement:
    """A requirement that was added to an exercise after its first release.

    Attributes:
        misconception: The misconception that the requirement's test case reports.
        earlier_code: Code that the lesson contained only before the requirement was added.
        later_cells: The code cells that were added together with the requirement.
    """

    misconception: str
    earlier_code: str
    later_cells: frozenset[str]


LATER_REQUIREMENTS = {
    # In release 6e69fdb, exercise 03.3 required the learner's client to reconnect after a broken connection. The
    # requirement to reconnect after a failed connection attempt was added later.
    "03.3": LaterRequirement(
        misconception="first_failure_sticks",
        earlier_code="late.saw(",
        later_cells=frozenset({"mismatch-run-saw", "undeclared-run-saw", "type-run-saw", "late-run-saw"}),
    ),
    # Until release 998f4f2, exercise 05.1 allowed the result to omit an event whose outcome was unknown.
    "05.1": LaterRequirement(
        misconception="never_retries",
        earlier_code="# for the names of our topics",
        later_cells=frozenset({"isr", "batching", "exactly-once-program", "exactly-once-run"}),
    ),
}
EXCUSED = "your answer meets the requirements of your notebook's release; a later test case does not count"


def with_exemption(answer: Assembled, cells: Sequence[Cell], stamp: int | None) -> Assembled:
    """Return the answer, with `excused` set if the notebook is older than one of the exercise's requirements.

    Args:
        cells: The notebook's code cells.
        stamp: The format that the notebook states, or None.
    """
    requirement = LATER_REQUIREMENTS.get(answer.exercise)
    if requirement is None or stamp is not None:
        return answer
    has_earlier_code = any(requirement.earlier_code in cell.source for cell in cells)
    has_later_cell = any(cell.name in requirement.later_cells for cell in cells)
    if has_earlier_code and not has_later_cell:
        return dataclasses.replace(answer, excused=requirement.misconception)
    return answer


def apply_exemption(verdict: Verdict, answer: Assembled) -> Verdict:
    """Turn `verdict` into a pass if the only failed test case checks a requirement that is newer than the notebook.

    Any other verdict is returned unchanged.
    """
    passed = tuple((title, state) for title, state in verdict.situations if state in CLEARED)
    failed_only_once = verdict.outcome is Outcome.FAIL and len(passed) == len(verdict.situations) - 1
    if answer.excused and verdict.misconception == answer.excused and failed_only_once:
        return Verdict(verdict.exercise, Outcome.PASS, EXCUSED, seed=verdict.seed, situations=passed)
    return verdict
