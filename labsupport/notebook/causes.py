"""Name the fault of the learner's environment that can explain why a check did not pass.

A grader does not use this, because it relies on the exception that a child process reports.
"""

from __future__ import annotations

import dataclasses
import errno
import re

from labsupport.checks.answer import Answer
from labsupport.checks.run import RESOURCE_ERRORS
from labsupport.node.verdict import Outcome, Verdict
from labsupport.observe.child.failures import Failure

IMPORT_ERRORS = {"ImportError", "ModuleNotFoundError", "VersionError"}  # protobuf raises the last one.


def with_cause_in_environment(verdict: Verdict, answer: Answer) -> Verdict:
    """Add the environment's faults to an unknown verdict. A failure that they can explain becomes unknown."""
    is_unknown = verdict.outcome is Outcome.UNKNOWN
    failures = [child.failure for child in answer.children if child.failure and verdict.outcome is Outcome.FAIL]
    if not is_unknown and not failures:
        return verdict
    raised = {failure.kind for failure in failures}
    try:
        from labsupport.environment import diagnosis  # Most checks never need the installer's modules.

        problems = []
        if is_unknown or raised & IMPORT_ERRORS or any("module '" in failure.message for failure in failures):
            modules = None if is_unknown else {name for failure in failures for name in _modules_named_by(failure)}
            problems += diagnosis.shadowing_files(modules) + diagnosis.package_problems()
        if is_unknown or any(map(_reached_a_limit, failures)):
            problems += diagnosis.low_limits()
    except OSError:  # This process may be unable to open any more files.
        return verdict
    causes = [f"Possible cause: {problem}" for problem in problems if problem.is_error]
    if not causes:
        return verdict
    summary = "\n".join([verdict.summary, *causes])
    situations = tuple((title, "unknown" if state == "failed" else state) for title, state in verdict.situations)
    return dataclasses.replace(
        verdict, outcome=Outcome.UNKNOWN, summary=summary, misconception="", requirement="", situations=situations
    )


def _modules_named_by(failure: Failure) -> list[str]:
    """Return the top-level names that an exception quotes, and the modules whose files are in its traceback."""
    files = "\n".join(frame.file for frame in failure.frames)
    return re.findall(r"'(\w+)", failure.message) + re.findall(r"(\w+)(?:/__init__)?\.py$", files, re.M)


def _reached_a_limit(failure: Failure) -> bool:
    prefixes = tuple(f"[Errno {number}]" for number in (*RESOURCE_ERRORS, errno.EFBIG))
    return failure.kind == "MemoryError" or failure.message.startswith(prefixes)
