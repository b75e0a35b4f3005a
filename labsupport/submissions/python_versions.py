"""Recognize code that may fail only because the learner uses another supported version of Python than the grader.

The grader cannot run the other version, so it looks for evidence: syntax that a later version added, or an error about
a name in the standard library. A mistake without such evidence is a mistake in every version, and its mark is final.
"""

from __future__ import annotations

import ast
import dataclasses
import re
import sys
from collections.abc import Sequence

from labsupport import statements
from labsupport.checks import answer_files
from labsupport.submissions.assemble import Assembled
from labsupport.submissions.notebooks import Cell

GRADER = f"{sys.version_info.major}.{sys.version_info.minor}"
# Each pattern matches a line that an earlier version rejects. The key is the minor version that accepts it.
NEW_SYNTAX = {
    11: r"\bexcept ?\*|[\[:,] ?\*\w",
    12: r"""\btype \w+ ?[=\[]|\b(?:def|class) \w+ ?\[|\b(?i:r?fr?)["'].*\{(?:[^}]*["'\\#]|[^}]*$)""",
    13: r"\b(?:def|class|type) \w+ ?\[[^\]]*=",
    14: r"""\bexcept\*? [\w.]+ ?,|\b(?i:r?tr?)["']""",
    15: r"\blazy (?:import|from) |[\[({] ?\*.*\bfor\b",
}
# Versions after 3.10 added these built-in names, and these methods and arguments of built-in objects.
NEW_BUILTINS = re.compile(
    r"name '(?:(?:Base)?ExceptionGroup|PythonFinalizationError|frozendict|sentinel)' is not defined"
    r"|no attribute '(?:add_note|is_integer|from_number|resize|__getstate__)'"
    r"|(?:to|from)_bytes\(\) missing required|(?:replace|map|eval|exec|reduce)\(\) takes no keyword"
)
# This captures the module, class or function that lacks an attribute or a parameter.
LACKING = re.compile(
    r"'([\w.]{1,80})' (?:object )?has no attribute|\b([\w.]{1,80})\(\) got an unexpected keyword"
    r"|invalid keyword argument for (\w+)\(\)"
)
# Since 3.11, the timeouts of asyncio and concurrent.futures, and so those of nats-py, are the built-in TimeoutError.
LIBRARY_TIMEOUT = re.compile(r"(?:asyncio|concurrent|nats)\.[\w.]*TimeoutError\b")
BUILTIN_TIMEOUT = re.compile(r"(?<![\w.])(?:TimeoutError|OSError)\b")
UNDEFINED = re.compile(r"name '(\w+)' is not defined")
DEFINED = re.compile(r"^(?:(?:async +)?def|class|type) +(\w+)|^(\w+) *[:=]", re.MULTILINE)
MAX_LINE_LENGTH = 400  # Only this much of a line is searched, because some patterns are slow on long lines.


def with_version(answer: Assembled, cells: Sequence[Cell], python: str) -> Assembled:
    """Return `answer` with the notebook's version of Python, noting any cell that it may need but that is too new.

    The dependency analysis skips a cell that does not parse, so the verdict would show only an undefined name. This
    function parses submitted code, and must run in the sandbox.
    """
    answer = dataclasses.replace(answer, python=python)
    parts = [*answer.parts, *(part for other in answer.alternatives for part in other.parts)]
    for cell in cells:
        if python == GRADER or statements.is_valid(cell.source):
            continue
        used = {*answer.takes, *(word for part in parts for word in re.findall(r"\w+", part.source))}
        defined = {name for names in DEFINED.findall(cell.source) for name in names}
        is_needed = not used.isdisjoint(defined | answer_files.imported_names(cell.source))
        if is_needed and _is_newer_syntax(line := _rejected_line(cell.source), python):
            return dataclasses.replace(answer, mismatch=_explained(line.strip(), python))
    return answer


def doubt(error: str, evidence: Sequence[str], source: str, python: str) -> str:
    """Return why another version of Python might not raise `error`, or an empty string.

    Args:
        error: The text of a failing verdict.
        evidence: Its evidence, which includes the lines of a traceback.
        source: The answer's code.
        python: The learner's version, or an empty string if it is not known.
    """
    if python == GRADER:
        return ""
    lines = [line[:MAX_LINE_LENGTH] for line in evidence]
    is_syntax = "SyntaxError" in error and any(_is_newer_syntax(line, python) for line in lines)
    owners = [name for names in LACKING.findall(error) for name in names if name]
    is_library = NEW_BUILTINS.search(error) or any(_is_standard(owner, source) for owner in owners)
    # Since 3.14, an annotation may name a class that is defined later.
    is_annotation = _may_be_newer(14, python) and any(
        re.search(rf", in [\w<>]+: .*(?:\w: |->)[^=]*\b{name}\b", line)
        for name in UNDEFINED.findall(error)
        for line in lines
        if name[0].isupper()
    )
    is_timeout = _may_be_newer(11, python) and LIBRARY_TIMEOUT.match(error) and BUILTIN_TIMEOUT.search(source)
    return _explained(error, python) if is_syntax or is_library or is_annotation or is_timeout else ""


def _may_be_newer(minor: int, python: str) -> bool:
    """Return whether the grader lacks the features of Python 3.`minor`, while the learner may have them."""
    return sys.version_info.minor < minor and (not python or int(python.partition(".")[2]) >= minor)


def _is_newer_syntax(line: str, python: str) -> bool:
    return any(_may_be_newer(minor, python) and re.search(pattern, line) for minor, pattern in NEW_SYNTAX.items())


def _rejected_line(source: str) -> str:
    """Return the line at which this version's parser rejects a cell."""
    try:
        ast.parse(source := statements.as_python(source))
    except statements.UNREADABLE as error:
        number = getattr(error, "lineno", None) or 1
        return "".join(source.split("\n")[number - 1 : number])[:MAX_LINE_LENGTH]
    return ""


def _is_standard(name: str, source: str) -> bool:
    """Return whether `name` is a standard module, or a member of one that `source` imports. Nothing is imported."""
    first = name.partition(".")[0]
    if first == "NoneType" or re.search(rf"\b(?:class|def) {first}\b", source):
        return False
    imported = answer_files.imported_names(source) & sys.stdlib_module_names
    is_member = any(first in vars(sys.modules[module]) for module in imported if module in sys.modules)
    return is_member or first in sys.stdlib_module_names


def _explained(evidence: str, python: str) -> str:
    theirs = f"Python {python}, which the notebook states" if python else "another version of Python"
    return (
        f"the answer may need {theirs}, but the grader runs {GRADER} ({evidence[:200]}); grade again with that version"
    )
