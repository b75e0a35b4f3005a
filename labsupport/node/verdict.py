"""Represent the result of checking an answer to an exercise."""

from __future__ import annotations

import dataclasses
import enum
from collections.abc import Mapping
from typing import Any, NamedTuple

from labsupport.node.case_record import CaseRecord

# This is the ID of a known mistake (a key of `Exercise.misconceptions`), or "" if the mistake is unknown.
Misconception = str
# This type specifies which known mistake (misconception) to report. It is either one ID, or a mapping from IDs to
# values that are truthy if the evidence proves that mistake.
Named = Misconception | Mapping[Misconception, object]
# This is a requirement's number in the statement, or a name from its `Requirement.known_as`. "" cites none.
Cited = int | str
CLEARED = ("passed", "not applicable")  # A test case with one of these results has found no fault.
NO_EXCEPTION = "no exception"  # A verdict expects this if the learner's code has raised one. No card shows it.


class FailedAssertion(AssertionError):
    """An instructor's assertion that did not hold. Its text has the statement, and then pytest's explanation."""


def proved(named: Named) -> str:
    """Return the ID of the misconception to report, or "" if there is none.

    If `named` is a string, it is the ID. If it is a mapping, the ID is its first key with a truthy value.
    """
    if isinstance(named, str):
        return named
    return next((name for name, is_proved in named.items() if is_proved), "")


class Outcome(str, enum.Enum):
    """The result of checking an exercise: `PASS`, `FAIL`, `UNKNOWN` or `NOT_STARTED`.

    `UNKNOWN` means that the check could not decide, for example because the machine was too busy. `NOT_STARTED` means
    that the exercise has not been attempted.

    >>> from labsupport import Outcome
    >>> [outcome.value for outcome in Outcome]
    ['pass', 'fail', 'unknown', 'not started']
    """

    PASS = "pass"
    FAIL = "fail"
    UNKNOWN = "unknown"
    NOT_STARTED = "not started"


class Cause(str, enum.Enum):
    """The reason why a check ended before it could judge the answer's behavior, or could not show it."""

    CHECK_RAISED = "check raised"
    CELLS_TOO_SLOW = "cells too slow"
    HIDDEN_TEST = "hidden test"
    KILLED = "killed"
    OUT_OF_MEMORY = "out of memory"
    UNFINISHED = "unfinished"


class StageResult(NamedTuple):
    """One stage of an exercise in a verdict, with the share of the points that it earns when it is done."""

    title: str
    is_done: bool
    share: float


@dataclasses.dataclass(frozen=True)
class Verdict:
    """The result of checking one answer to an exercise, with the evidence. It is truthy if the answer passed.

    Args:
        exercise: The exercise's ID, such as "12.1".
        outcome: Whether the answer passed, as an `Outcome`.
        summary: One sentence that tells the learner what happened.
        misconception: The ID of the diagnosed mistake, or "" if there is no diagnosis.
        expected, got: The two sides of the comparison that failed.
        evidence: The events that support the verdict, one per line, in chronological order.
        trace: The failing run in the format of `Trace.as_json`, or None if the check recorded no trace.
        again: A call of `replay`, as Python source, that reproduces the failing run.
        seed: The seed from which the test cases were generated.
        replay: A call of `check`, as Python source, that repeats the whole check.
        printed: The output of the learner's code, truncated if it is long.
        situations: A (title, result) pair for each test case. The result is "passed", "failed", "unknown" or
            "not reached". It is "not applicable" if the case's situation never arose in this design.
        requirement: The requirement that the diagnosed mistake breaks, or else the one that was being tested. It is ""
            if a typo explains the failure, and for a production case.
        nodes: The nodes and clients that the failure is about.
        events: The events that show the failure, as indexes in the whole run, of which `trace` is an excerpt.
        log_index: The index of the log entry that the failure is about, if the check gives one.
        deadline_s: The simulated time by which something had to happen, if the failure is that it did not.
        cause: Why the check ended early: "check raised", "cells too slow", "killed", "out of memory", "unfinished"
            (it reached a part that is still a stub) or None.
        record: The events of the failing test case on real servers, of which `evidence` is the text. It is not stored.
        stages: A (title, is_done, share) tuple for each stage, if the exercise has stages and was checked as a whole.
        score: The share of the points that a question's tests have given to an answer that does not pass.
        symptom: The summary without its pointers to lines that may be right, or "" if it has none. It is not stored.
        runs_passed: How many runs of test cases passed. A simulated case has several. It is not stored.
        requirement_stage: The number of the stage under which the statement lists `requirement`, or 0 if there is none.

    >>> from labsupport import Outcome, Verdict
    >>> verdict = Verdict("12.1", Outcome.FAIL, "job 3 was lost")
    >>> bool(verdict), verdict.as_json()["outcome"]
    (False, 'fail')
    """

    exercise: str
    outcome: Outcome
    summary: str
    misconception: str = ""
    expected: str = ""
    got: str = ""
    evidence: tuple[str, ...] = ()
    trace: Mapping[str, Any] | None = dataclasses.field(default=None, hash=False)
    again: str = ""
    seed: int = 0
    replay: str = ""
    printed: str = ""
    situations: tuple[tuple[str, str], ...] = ()
    requirement: str = ""
    nodes: tuple[str, ...] = ()
    events: tuple[int, ...] = ()
    log_index: int | None = None
    deadline_s: float | None = None
    cause: Cause | None = None
    record: CaseRecord | None = dataclasses.field(default=None, compare=False, repr=False)
    stages: tuple[StageResult, ...] = ()
    symptom: str = dataclasses.field(default="", compare=False, repr=False)
    runs_passed: int = dataclasses.field(default=0, compare=False, repr=False)
    score: float = dataclasses.field(default=0.0, repr=False)
    requirement_stage: int = dataclasses.field(default=0, repr=False)

    def __bool__(self) -> bool:
        return self.outcome is Outcome.PASS

    @property
    def cleared_share(self) -> float:
        """The share of the test cases that found no fault. A case that does not apply must not lower partial credit."""
        cleared = [state in CLEARED for _, state in self.situations]
        return sum(cleared) / len(cleared) if cleared else 0.0

    @property
    def failed_case(self) -> str:
        """The title of the test case that failed, or "" if none did."""
        return next((title for title, state in self.situations if state == "failed"), "")

    @property
    def stages_done(self) -> int:
        """The number of stages that the answer has passed. They are always the first ones."""
        return sum(stage.is_done for stage in self.stages)

    @property
    def current_stage(self) -> str:
        """The first stage that is not done, such as "stage 2 of 5: Lose no job", or "" if there is none."""
        done = self.stages_done
        return f"stage {done + 1} of {len(self.stages)}: {self.stages[done].title}" if done < len(self.stages) else ""

    @property
    def credit(self) -> float:
        """The share of the points that partial credit awards: that of the finished stages, or else `cleared_share`."""
        if self:
            return 1.0
        if self.score:
            return self.score
        return sum(stage.share for stage in self.stages if stage.is_done) if self.stages else self.cleared_share

    def as_json(self) -> dict[str, Any]:
        """Return the verdict as a dictionary that can be serialized as JSON."""
        lists: dict[str, Any] = {
            "evidence": list(self.evidence),
            "situations": [list(each) for each in self.situations],
            "stages": [list(each) for each in self.stages],
        }
        lists |= {"nodes": list(self.nodes), "events": list(self.events)}
        enums = {"outcome": self.outcome.value, "cause": self.cause.value if self.cause else None}
        fields = dataclasses.asdict(dataclasses.replace(self, record=None))
        del fields["record"], fields["symptom"], fields["runs_passed"]
        if not self.score:
            del fields["score"]
        if not self.requirement_stage:
            del fields["requirement_stage"]
        return fields | enums | lists


@dataclasses.dataclass(frozen=True)
class Evidence:
    """The part of a run that shows a failure. See `Verdict` for the fields.

    Attributes:
        is_commit: Whether the mistake was to commit `log_index`.
    """

    nodes: tuple[str, ...]
    events: tuple[int, ...]
    deadline_s: float | None
    log_index: int | None
    is_commit: bool

    @property
    def has_moment(self) -> bool:
        """Whether the failure has a known place in the run."""
        return bool(self.events) or self.deadline_s is not None
