"""Compare the recorded checks of an exercise: has the learner gained a stage, tried the next one, or lost one?

Everything follows from the progress file, so a new kernel, a terminal and pytest reach the same conclusion.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from labsupport.checks.exercise import Exercise
from labsupport.notebook import record
from labsupport.notebook.attempt import is_milestone
from labsupport.view.climb import Climb


class _Check(NamedTuple):
    done: int
    code: str  # This is the answer's digest. Earlier releases recorded none.
    has_passed: bool


def recorded(file: Path | None = None) -> list[record.Entry]:
    """Return the entries from which a `History` is built."""
    return record.entries("check", "stage", file=file)


class History:
    """The checks of one exercise that show how far its answer got. An exercise without stages counts as one stage."""

    def __init__(self, exercise: Exercise, entries: Iterable[record.Entry]) -> None:
        self._exercise = exercise
        self._count = len(exercise.stages) or 1
        self._checks: list[_Check] = []
        for entry in entries:
            if entry.get("exercise") == exercise.id and (done := self._reached(entry)) is not None:
                self._checks.append(_Check(done, str(entry.get("code", "")), entry["outcome"] == "pass"))

    def _reached(self, entry: record.Entry) -> int | None:
        """Return the number of stages that a check has passed, or None if the check adds nothing to what is known."""
        outcome = entry.get("outcome")
        is_whole = entry["kind"] == "check"
        done = entry.get("stages_done", 0 if is_whole else None)
        if outcome not in ("pass", "fail", "not started") or not isinstance(done, int):
            return None
        if outcome == "not started" and is_milestone(self._exercise):
            return None  # The notebook keeps its starter while the learner writes the project in a file.
        if outcome != "pass":
            return max(0, min(done, self._count - 1))
        if is_whole:
            return self._count
        return min(done, self._count) if done > self.done else None  # The later stages were not run.

    @property
    def done(self) -> int:
        """The number of stages that the latest answer is known to pass."""
        return self._checks[-1].done if self._checks else 0

    @property
    def _best(self) -> int:
        return max((check.done for check in self._checks), default=0)

    def climb(self) -> Climb:
        """Compare the latest check, which has failed, with the earlier ones."""
        done = self.done
        streak = list(itertools.takewhile(lambda check: check.done == done, reversed(self._checks)))
        before = self._checks[-len(streak) - 1].done if len(streak) < len(self._checks) else 0
        # The first version to stop at a stage was written for the previous one. Any other version is a try.
        is_tried = done == 0 or done < self._best or _is_edited(check for check in self._checks if check.done == done)
        is_gain = done > before and not _is_edited(streak)
        return Climb(tuple(self._exercise.stages), done, self._best, is_gain=is_gain, is_tried=is_tried)

    def setback(self) -> str:
        """Return a sentence if the latest check did worse than an earlier one, and otherwise ""."""
        if self.done == self._best or self._checks[-1].has_passed:
            return ""
        earlier = "passed" if self._best == self._count else f"passed stage {self._best}"
        latest = f"stopped at stage {self.done + 1}" if self.done else "did not"
        return f"{self._exercise.id} {earlier} earlier, but its latest check {latest}."


def _is_edited(checks: Iterable[_Check]) -> bool:
    return len({check.code for check in checks if check.code}) > 1
