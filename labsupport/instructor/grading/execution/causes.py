"""Explain failures that come from the grader's limits or its environment instead of from the answer's logic.

The evidence is the verdict's `Cause` and the exceptions that left the answer's code. A verdict's text is no evidence,
because it quotes the answer's own messages.
"""

from __future__ import annotations

import builtins
import dataclasses
import enum
import errno
import os
from collections.abc import Sequence

from labsupport.checks.answer import Answer
from labsupport.copying.packing import CannotCopy
from labsupport.instructor.grading.execution import unsimulated
from labsupport.instructor.grading.execution.orders import Code
from labsupport.instructor.grading.sandbox.limits import ResourceLimits
from labsupport.node.case_record import Nature
from labsupport.node.verdict import Cause, Outcome, Verdict
from labsupport.observe.child.failures import Failure
from labsupport.submissions import python_versions

MAX_QUOTED_CHARACTERS = 200


class Doubt(enum.Enum):
    """Why an answer that failed here may pass in the learner's notebook."""

    TOO_SLOW = "the answer's cells exceeded the grader's time limit"
    NOT_COPIED = "the answer may be right, but it uses an object that the grader cannot copy"
    MISSING = f"the answer needs a module or file that the grader does not have in Python {python_versions.GRADER}"
    REFUSED = "the grader's machine refused a system call or killed the answer's process"
    LIMIT = "the answer exceeded a limit that only the grader has"

    def explained(self, evidence: str) -> str:
        """Return the reason for the review."""
        return f"{self.value} ({evidence[:MAX_QUOTED_CHARACTERS]})"


BY_CAUSE = {Cause.CELLS_TOO_SLOW: Doubt.TOO_SLOW, Cause.KILLED: Doubt.REFUSED}
BY_EXCEPTION = {
    CannotCopy.__name__: Doubt.NOT_COPIED,
    "PicklingError": Doubt.NOT_COPIED,
    "ModuleNotFoundError": Doubt.MISSING,
    "ImportError": Doubt.MISSING,
    "FileNotFoundError": Doubt.MISSING,
}
# The kernel or the sandbox lacks or refuses a system call.
REFUSED_BY_THE_SYSTEM = tuple(
    map(os.strerror, (errno.ENOSYS, errno.EPERM, errno.EACCES, errno.EAFNOSUPPORT, errno.EOPNOTSUPP, errno.ENFILE))
)
# The sandbox limits an answer's threads, processes and files.
LIMIT_ERRORS = (
    "can't start new thread",
    *map(os.strerror, (errno.EAGAIN, errno.EMFILE, errno.EFBIG, errno.ENOSPC, errno.EROFS)),
)


def exceptions(answer: Answer, verdict: Verdict) -> list[Failure]:
    """Return the exceptions that left the answer's code, also those that a server's library then caught."""
    events = verdict.record.events if verdict.record else ()
    escaped = [event.raised for event in events if event.raised and event.raised.has_escaped]
    recorded = [Failure(one.kind, one.message) for one in escaped if one.nature is not Nature.DELIBERATE]
    return [*answer.raised, *(child.failure for child in answer.children if child.failure), *recorded]


def with_memory_limit(verdict: Verdict, was_killed: bool, raised: Sequence[Failure] = ()) -> Verdict:
    """Return the verdict, stating the memory limit if the answer failed by exceeding it.

    Args:
        was_killed: Whether a sandbox killed the answer's processes for their total memory.
        raised: The answer's `exceptions`.
    """
    if verdict.outcome is not Outcome.FAIL or not (was_killed or any(_is(one, "MemoryError") for one in raised)):
        return verdict
    limits = ResourceLimits()
    stated = f"{limits.memory_mb:,} MB per process and {limits.total_mb:,} MB for its processes together"
    summary = f"your code exceeded the grader's memory limit of {stated}: {verdict.summary}"
    return dataclasses.replace(verdict, summary=summary, misconception="", requirement="", cause=Cause.OUT_OF_MEMORY)


def reason_for_review(verdict: Verdict, code: Code, is_simulated: bool = False, raised: Sequence[Failure] = ()) -> str:
    """Return a message if the grader's environment may have caused the failure, or else an empty string."""
    if verdict.outcome is not Outcome.FAIL or verdict.cause is Cause.OUT_OF_MEMORY:
        return ""
    if verdict.cause in BY_CAUSE:
        return BY_CAUSE[verdict.cause].explained(verdict.summary)
    for failure in raised:
        if doubt := _doubt(failure):
            return doubt.explained(failure.lines[-1])
    sources = [*(part.source for part in code.parts), *code.files.values()]
    if is_simulated and (reason := unsimulated.doubt(sources)):
        return reason
    source = "\n".join(sources)
    reasons = (python_versions.doubt(one.lines[-1], one.lines, source, code.python) for one in raised)
    return next(filter(None, reasons), "")


def exceeded_limit(verdict: Verdict, is_overdue: bool, raised: Sequence[Failure]) -> str:
    """Return a reason for a review if the answer failed at a limit that a learner's own check does not have.

    Args:
        is_overdue: Whether the grader stopped the check at its overall time limit.
    """
    if verdict.outcome is not Outcome.FAIL:
        return ""
    if is_overdue or verdict.cause is Cause.OUT_OF_MEMORY:
        return Doubt.LIMIT.explained(verdict.summary)
    for failure in raised:
        is_from_system = failure.kind in ("OSError", "BlockingIOError", "RuntimeError") or _is_from_library(failure)
        if is_from_system and any(text in failure.message for text in LIMIT_ERRORS):
            return Doubt.LIMIT.explained(failure.lines[-1])
    return ""


def _doubt(failure: Failure) -> Doubt | None:
    if doubt := next((doubt for name, doubt in BY_EXCEPTION.items() if _is(failure, name)), None):
        return doubt
    is_from_system = failure.kind in ("OSError", "PermissionError") or _is_from_library(failure)
    return Doubt.REFUSED if is_from_system and any(text in failure.message for text in REFUSED_BY_THE_SYSTEM) else None


def _is(failure: Failure, name: str) -> bool:
    """Return whether an exception has this class. A library such as Spark quotes a worker's exception in its own."""
    return failure.kind == name or (_is_from_library(failure) and f"{name}:" in failure.message)


def _is_from_library(failure: Failure) -> bool:
    return not hasattr(builtins, failure.kind)
