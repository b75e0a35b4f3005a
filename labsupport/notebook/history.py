"""Compare the recorded checks of an exercise: has the learner mended a case, or gained, tried or lost a stage?

Everything follows from the progress file, so a new kernel, a terminal and pytest reach the same conclusion.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from labsupport.checks.exercise import Exercise
from labsupport.node.verdict import CLEARED, Verdict
from labsupport.notebook import record
from labsupport.notebook.attempt import Attempt, is_milestone
from labsupport.view.climb import Climb


class Stop(NamedTuple):
    """The point at which a failed check ended.

    Attributes:
        test: Identifies the sequence of runs. Only stops in the same sequence can be compared.
        runs_passed: The position in that sequence. A simulated case comes up twice, so its title does not tell this.
        case: The title of the test case.
    """

    test: str
    runs_passed: int
    case: str

    @classmethod
    def of(cls, attempt: Attempt, verdict: Verdict) -> Stop:
        unfinished = next((title for title, state in verdict.situations if state not in CLEARED), "")
        return cls(f"{attempt.seed}/{attempt.stage or 'all'}", verdict.runs_passed, verdict.failed_case or unfinished)

    @classmethod
    def read(cls, entry: record.Entry) -> Stop | None:
        match entry.get("stop"):
            case [str(test), int(runs_passed), str(case)]:
                return cls(test, runs_passed, case)
        return None


class _Check(NamedTuple):
    done: int
    code: str  # This is the answer's digest. Earlier releases recorded none.
    outcome: str
    stop: Stop | None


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
                self._checks.append(_Check(done, str(entry.get("code", "")), entry["outcome"], Stop.read(entry)))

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

    @property
    def has_broken_stage(self) -> bool:
        """Whether an edit has broken the current stage, and the learner has not gone back to the starter since."""
        since_starter = itertools.takewhile(lambda check: check.outcome != "not started", reversed(self._checks))
        further = {check.code for check in since_starter if check.done > self.done}
        # Undoing cannot be advised if the version that passed is unknown, or has failed with another seed or release.
        unreliable = {"", *(check.code for check in self._checks if check.done <= self.done)}
        return bool(further - unreliable) and self._checks[-1].code not in further

    def _overtaken_case(self) -> str:
        """Return the test case at which the previous version stopped, if the latest gets further than all before."""
        latest = self._checks[-1]
        versions = itertools.groupby(reversed(self._checks), key=lambda check: check.code)
        if latest.stop is None or latest.done < self._best:
            return ""
        test = latest.stop.test
        now, *earlier = ([one.stop for one in checks if one.stop and one.stop.test == test] for _, checks in versions)
        if not earlier or not earlier[0]:
            return ""
        # Timing can vary on real servers, so every check of each version has to agree.
        best = max(stop.runs_passed for stops in earlier for stop in stops)
        return earlier[0][0].case if min(stop.runs_passed for stop in now) > best else ""

    @property
    def _is_undo(self) -> bool:
        """Whether the learner has returned to a version that has been checked before."""
        *earlier, latest = (code for code, _ in itertools.groupby(check.code for check in self._checks))
        return bool(latest) and latest in earlier

    def climb(self, verdict: Verdict) -> Climb:
        """Compare the latest check, which has failed with `verdict`, with the earlier ones."""
        done = self.done
        streak = list(itertools.takewhile(lambda check: check.done == done, reversed(self._checks)))
        before = self._checks[-len(streak) - 1].done if len(streak) < len(self._checks) else 0
        # The first version to stop at a stage was written for the previous one. Any other version is a try.
        is_tried = done == 0 or done < self._best or _is_edited(check for check in self._checks if check.done == done)
        is_gain = done > before and not _is_edited(streak) and not self._is_undo
        case = "" if self._is_undo else self._overtaken_case()
        mended = case if not is_gain and (case, "passed") in verdict.situations else ""
        if not self._exercise._staircase:
            return Climb((), 0, is_tried=not mended, mended=mended)
        return Climb(tuple(self._exercise.stages), done, self._best, is_gain, is_tried and not mended, mended)

    def setback(self) -> str:
        """Return a sentence if the latest check did worse than an earlier one, and otherwise ""."""
        if self.done == self._best or self._checks[-1].outcome == "pass":
            return ""
        earlier = "passed" if self._best == self._count else f"passed stage {self._best}"
        latest = f"stopped at stage {self.done + 1}" if self.done else "did not"
        return f"{self._exercise.id} {earlier} earlier, but its latest check {latest}."


def _is_edited(checks: Iterable[_Check]) -> bool:
    return len({check.code for check in checks if check.code}) > 1
