"""Find the `except` clause of a learner's function that an exception has passed without matching it."""

from __future__ import annotations

import ast
import contextlib
import inspect
import textwrap
import traceback
from collections.abc import Iterator
from types import FrameType

from labsupport.observe.child.reporting import FOREIGN


def clause_that_missed(error: BaseException) -> str:
    """Return the innermost clause around the line that raised `error`, or "" if there is none or one has caught it."""
    missed = ""
    for frame, line in traceback.walk_tb(error.__traceback__):
        for handler in _handlers_around(frame, line):
            if handler.type is None or _catches(handler.type, error, frame):
                return ""
            missed = f"except {ast.unparse(handler.type)}"
    return missed


def _handlers_around(frame: FrameType, line: int) -> Iterator[ast.ExceptHandler]:
    """Yield the clauses of each `try` in the learner's code whose body has this line, from the outermost one."""
    if frame.f_code.co_filename.startswith(FOREIGN):
        return
    try:
        lines, first = inspect.getsourcelines(frame.f_code)
        tree = ast.increment_lineno(ast.parse(textwrap.dedent("".join(lines))), first - 1)
    except (OSError, SyntaxError):
        return
    for node in ast.walk(tree):
        if isinstance(node, ast.Try) and node.body[0].lineno <= line <= (node.body[-1].end_lineno or 0):
            yield from node.handlers


def _catches(classes: ast.expr, error: BaseException, frame: FrameType) -> bool:
    with contextlib.suppress(Exception):  # The clause may name something that does not exist, or that is no class.
        return isinstance(error, eval(ast.unparse(classes), frame.f_globals, frame.f_locals))
    return False
