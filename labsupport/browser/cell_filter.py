"""Remove from a cell the statements that depend on real servers, before the cell runs in a browser.

The filter tracks the *unavailable* global names. An import makes a name unavailable if its object cannot work in a
browser. A statement that reads an unavailable name cannot run, so the names that it would assign become unavailable
too. If a cell has such a statement, only its imports, definitions and constants are kept, because a later cell may
need them. A call of `progress` is kept too, because a recording cannot know the learner's progress. A call of
`clean_up` is dropped without a notice, because a browser has nothing to stop.
"""

from __future__ import annotations

import ast
import copy
import dataclasses
import enum
import re
import types
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any

from labsupport.browser import availability
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.statements import Statement, analyze

DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)
SHELL_CALLS = ("system", "getoutput")  # IPython translates `!command` into a call of one of these methods.
SUBSTITUTED_NAME = re.compile(r"[{$](\w+)")


class Handling(enum.Enum):
    """What the kernel does with a cell."""

    RUN = "run"
    SHOW_RECORDING = "show the recording"
    NOT_CHECKED = "say that the exercise is not checked"
    NO_PACKAGES = "say that packages cannot be added"
    NO_LOAD = "say that %load does not work"


@dataclasses.dataclass
class Filtered:
    """The statements of a cell that can run, and what the kernel must display in place of the others."""

    statements: list[ast.stmt]
    handling: Handling


class CellFilter:
    """Filters the cells of one kernel, in the order in which they run.

    Args:
        namespace: The notebook's global variables.
        course_imports: The top-level modules that the lessons import.
    """

    def __init__(self, namespace: Mapping[str, Any], course_imports: Collection[str]) -> None:
        self.unavailable: set[str] = set()
        self._namespace = namespace
        self._course_imports = course_imports
        self._reads: dict[str, frozenset[str]] = {}  # These are the globals that each function or class may read.

    def filter(self, body: Iterable[ast.stmt]) -> Filtered:
        """Decide which of a cell's top-level statements can run, and update the set of unavailable names."""
        runnable: list[tuple[ast.stmt, Statement]] = []
        handling = Handling.RUN
        body = list(body)
        if unsupported := next(filter(None, map(_unsupported_magic, body)), None):
            return Filtered([], unsupported)
        for node in body:
            if isinstance(node, ast.Import | ast.ImportFrom):
                runnable += [(one, analyze(one)) for one in self._filter_import(node)]
                continue
            if "clean_up" in self.unavailable and ast.unparse(node) == "clean_up()":
                continue
            statement = analyze(node)
            if self._can_run(node, statement):
                self.unavailable -= statement.binds
                self._reads |= dict.fromkeys(statement.binds, statement.uses_later)
                runnable.append((node, statement))
                continue
            self._skip(statement)
            if _checked_exercises(statement):
                handling = Handling.NOT_CHECKED
            elif handling is Handling.RUN:
                handling = Handling.SHOW_RECORDING
        if handling is Handling.RUN:
            return Filtered([node for node, _ in runnable], handling)
        for node, statement in runnable:
            if not _is_preparation(node, statement):
                self._skip(statement)
        kept = [
            node
            for node, statement in runnable
            if ast.unparse(node) == "progress()"
            or (_is_preparation(node, statement) and not self._must_drop(node, statement))
        ]
        return Filtered(kept, handling)

    def _filter_import(self, node: ast.Import | ast.ImportFrom) -> list[ast.stmt]:
        """Split an import statement into one statement per name, and leave out the names that cannot be imported."""
        kept: list[ast.stmt] = []
        for alias, path in zip(node.names, availability.imported_paths(node), strict=True):
            single = copy.copy(node)
            single.names = [alias]
            names = analyze(single).binds
            self._reads |= dict.fromkeys(names, frozenset())
            if availability.is_usable(path, self._course_imports):
                self.unavailable -= names
                kept.append(single)
            else:
                self.unavailable |= names
        return kept

    def _can_run(self, node: ast.stmt, statement: Statement) -> bool:
        if exercises := _checked_exercises(statement):
            return not any(map(_needs_servers, exercises))
        for method, arguments in _ipython_calls(node):
            # IPython substitutes variables into the arguments of a magic, as in `%%writefile {folder}/worker.py`.
            if method in SHELL_CALLS or self._reach_unavailable(SUBSTITUTED_NAME.findall(" ".join(arguments[:2]))):
                return False
        if isinstance(node, DEFINITIONS):
            return not statement.uses_now & self.unavailable
        return not self._reach_unavailable(statement.uses_now | statement.uses_later)

    def _must_drop(self, node: ast.stmt, statement: Statement) -> bool:
        """Skip a definition or a constant that needs a variable whose assignment in the same cell was dropped."""
        if isinstance(node, ast.Import | ast.ImportFrom) or not statement.uses_now & self.unavailable:
            return False
        self._skip(statement)
        return True

    def _reach_unavailable(self, names: Collection[str]) -> bool:
        """Return whether any of `names` is unavailable, or is a function or class that uses an unavailable name."""
        seen = set(names)
        pending = list(names)
        while pending:
            name = pending.pop()
            if name in self.unavailable:
                return True
            new = self._reads.get(name, frozenset()) - seen
            seen |= new
            pending += new
        return False

    def _skip(self, statement: Statement) -> None:
        """Mark the names that a statement would have assigned or modified as unavailable."""
        self.unavailable |= statement.binds
        # A call such as `time.sleep(1)` looks like a modification, but only data can become outdated.
        self.unavailable |= {
            name
            for name in statement.changes
            if name in self._namespace and not isinstance(self._namespace[name], types.ModuleType | type)
        }


def _is_preparation(node: ast.stmt, statement: Statement) -> bool:
    """Return whether a statement is an import, a definition or the assignment of a constant such as `TIMEOUT_S`."""
    is_constant = isinstance(node, ast.Assign) and bool(statement.binds) and all(map(str.isupper, statement.binds))
    return is_constant or statement.is_import or isinstance(node, DEFINITIONS)


def _unsupported_magic(node: ast.stmt) -> Handling | None:
    """Return the handling of a statement that installs a package or loads a file into its cell, or else None."""
    magics = {arguments[0] for method, arguments in _ipython_calls(node) if method == "run_line_magic" and arguments}
    # JupyterLite translates `%pip install` into a call of piplite before IPython sees the cell.
    if magics & {"pip", "conda"} or ast.unparse(node).startswith("await __import__('piplite').install("):
        return Handling.NO_PACKAGES
    return Handling.NO_LOAD if "load" in magics else None


def _ipython_calls(statement: ast.stmt) -> Iterator[tuple[str, list[str]]]:
    """Yield the method and the arguments of each call that IPython has generated for a magic or a shell command."""
    for node in ast.walk(statement):
        match node:
            case ast.Call(func=ast.Attribute(value=ast.Call(func=ast.Name(id="get_ipython")), attr=method)):
                yield method, [str(argument.value) for argument in node.args if isinstance(argument, ast.Constant)]


def _checked_exercises(statement: Statement) -> list[str]:
    return [call.exercise for call in statement.course_calls if call.function in ("check", "check_file")]


def _needs_servers(exercise_id: str) -> bool:
    try:
        return catalogue.find(exercise_id).needs_servers
    except LearnerError:  # Let `check` explain that there is no such exercise.
        return False
