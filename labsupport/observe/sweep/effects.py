"""Tell from the result at each crash whether a program has local effects, such as writes to a file.

A server changes the result when a request arrives, and there is a crash on each side of that. Any other change needs
further crashes, because the program's next message no longer stands for the time before it.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from typing import Any

from labsupport.observe.idleness import is_work
from labsupport.observe.sweep.plan import Plan, Point
from labsupport.observe.sweep.reader import UNREAD, is_same


class Effects:
    """The evidence of the crashes of one plan. `initial` and `final` are the results before and after a plain run.

    Attributes:
        results: The result between each crash and its restart, or `UNREAD`.
        late: The crashes after a request at which the program may have run on for a moment.
    """

    def __init__(self, plan: Plan, initial: Any, final: Any) -> None:
        self._plan = plan
        self._initial = initial
        self._final = final
        self.results: dict[Point, Any] = {}
        self.late: set[Point] = set()

    @property
    def may_be_local(self) -> bool:
        """Whether the result has changed without a request, or could not be read at the crashes."""
        return self._is_unknown or bool(self._local_changes())

    def further_points(self) -> Iterator[Point]:
        """Yield the crashes that local effects call for. Each must be tried before the next is taken."""
        for point in self._plan.after_requests:
            if self.may_be_local and point not in self.results:
                yield point
        if self._is_unknown or self._plan.end in self._local_changes():
            yield self._plan.end

    def unreached(self) -> list[Point]:
        """Return the crashes that were meant to separate a request from a local effect, and may have followed both."""
        if self._is_unknown:  # Only a job that sends nothing to store is then known to have a local effect.
            requests = [step.event for step in self._plan.job if step.event.sent]
            may_store = any(event.kind == "command" or (is_work(event) and event.kind != "ack") for event in requests)
            return [] if may_store else sorted(self.late.intersection(self._plan.after_requests), key=Point.order)[-1:]
        steps = {point.step for point in self._local_changes() if point.when != "end"}
        late = [point for point in self.late if point.step in steps and self._plan.may_change_after(point.step)]
        return sorted(late, key=Point.order)

    @property
    def _is_unknown(self) -> bool:
        return any(value is UNREAD for value in self.results.values())

    def _local_changes(self) -> list[Point]:
        """Return the first point after each change that no request explains."""
        if self._is_unknown:
            return []
        results = {**self.results, self._plan.end: self._final}
        points = sorted(results, key=Point.order)
        changes = [] if is_same(self._initial, results[points[0]]) else points[:1]
        for earlier, later in itertools.pairwise(points):
            if not is_same(results[earlier], results[later]) and not _surround_request(earlier, later):
                changes.append(later)
        return changes


def _surround_request(earlier: Point, later: Point) -> bool:
    if earlier.when != "before" or not earlier.step.event.sent or later.when == "end":
        return False
    is_reply = not (later.step.event.sent or is_work(later.step.event))
    return earlier.step.event.kind == "command" or later.step is earlier.step or is_reply
