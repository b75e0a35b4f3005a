"""Run a question's cells in the grader's IPython shell, and keep the given values safe from the learner's cells."""

from __future__ import annotations

import ast
import asyncio
import bisect
import builtins
import inspect
import itertools
import os
import re
import sys
from collections.abc import Callable, Collection, Iterator, Sequence
from typing import Any, TypeVar

from IPython.core.displayhook import DisplayHook

from labsupport import statements
from labsupport.checks import assertions
from labsupport.checks.shell import Shell
from labsupport.observe.child.reporting import DriverError, learner_frames
from labsupport.questions.events import TESTS_FILE
from labsupport.questions.names import Names, nodes, reads
from labsupport.questions.script import LEARNERS, Cell, Role

Node = TypeVar("Node", bound=ast.AST)

HOOK = "@statement"  # No cell can bind a name like these three.
FAILED = "@failed"
ALIAS = "@given {}"
MISSING = object()
NEEDS_RUNNING_LOOP = re.compile(r"\b(?:create_task|ensure_future|get_running_loop)\b")
RUNS_LOOP = re.compile(r"asyncio\.run\b|\b(?:run_until_complete|run_forever|Runner)\b|from asyncio import .*\brun\b")


class _Results(DisplayHook):
    """Keeps the value of a cell's last expression as ``_``, without showing it."""

    source = ""

    def quiet(self) -> bool:
        return bool(re.search(r";\s*(?:#.*\s*)*\Z", self.source))

    def compute_format_data(self, result: object) -> tuple[dict[str, Any], dict[str, Any]]:
        return {}, {}

    def write_output_prompt(self) -> None:
        """Print nothing."""

    finish_displayhook = write_output_prompt


class Notebook:
    """Runs cells in order. How a cell runs depends only on the cells above it.

    Args:
        reached: Called with the index of a cell and that of a statement, before the statement runs.

    Attributes:
        names: The notebook's global names.
        errors: The exception that ended each failed cell other than a test, with that cell.
    """

    def __init__(self, cells: Sequence[Cell], reached: Callable[[int, int], None]) -> None:
        self._cells = cells
        self._reached = reached
        self._shell = shell = Shell.instance()
        self.names = shell.user_ns
        self.errors: list[tuple[BaseException, Cell]] = []
        self._given: dict[str, Any] = {}
        self._shadowed: set[str] = set()
        self._answers: set[str] = set()  # The answers so far are meant to bind these names.
        self._helpers: set[str] = set()  # The learner has bound these names, which no question asks for.
        self._on_failure: Callable[[BaseException], None] = lambda error: None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._needs_loop = self._runs_loop = False
        sys.modules["__main__"] = shell.user_module
        shell.ast_node_interactivity = "last_expr"
        self._results = shell.displayhook = shell.display_trap.hook = _Results(shell=shell)
        assert shell.display_formatter is not None
        shell.display_formatter.active_types = ["text/plain"]
        os.environ["MPLBACKEND"] = "module://matplotlib_inline.backend_inline"

    def run_cell(self, number: int) -> None:
        """Run a cell that is no test. As in a notebook, a failed cell keeps what it has defined."""
        cell = self._cells[number]
        self._answers.update(cell.names)
        self._shadowed.difference_update(cell.names)
        self._helpers.difference_update(cell.names)
        for name in cell.names:
            self._given.pop(name, None)
        if not cell.source.strip() or (cell.role is Role.IMPORTS and self._has_imports(cell)):
            return
        if cell.role in LEARNERS:
            before = dict(self.names)
            _, error = self._run(number)
            self._note_shadows(cell, before)
        else:
            _, error = self._run_given(number, self._read_by(number))
        if error:
            self.errors.append((error, cell))

    def _has_imports(self, cell: Cell) -> bool:
        return statements.bound(cell.source) <= self.names.keys()

    def run_test(self, number: int, is_shared: bool, on_failure: Callable[[BaseException], None]) -> Any:
        """Run a test cell, and return the value of its last expression.

        The tests see each given value, even if the learner has bound its name to something else. After a failure,
        the cell's other statements still run, so that later tests get what it prepares.

        Args:
            is_shared: Whether the learner's functions then see the given value too, instead of their own.
            on_failure: Called with the exception of each statement that fails. The notebook's last cell ends there.
        """
        tests = statements.as_python(self._cells[number].source)
        aliased = (self._shadowed & reads(tests)) - statements.bound(tests) if self._shadowed else set()
        if aliased:
            tree = ast.parse(tests)
            aliased -= {node.arg for node in ast.walk(tree) if isinstance(node, ast.arg)}
            aliased -= {node.id for node in ast.walk(tree) if isinstance(node, ast.Name) and _is_bound(node)}
        # The learner keeps only functions and modules. Their own data would hide a change to the given data.
        theirs = {name for name in aliased if callable(one := self.names.get(name)) or inspect.ismodule(one)}
        restored = self._read_by(number, directly=reads(tests) - theirs if theirs and not is_shared else None)
        if "get_ipython" in tests:  # A magic's code is only a string.
            restored = self._read_by(number)
        self.names.update({ALIAS.format(name): self._given.get(name, vars(builtins).get(name)) for name in aliased})
        self._on_failure = on_failure
        value, error = self._run_given(number, restored, aliased - restored)
        if error:
            on_failure(error)
        return value

    def _run_given(
        self, number: int, restored: Collection[str], aliased: Collection[str] = ()
    ) -> tuple[Any, BaseException | None]:
        """Run an instructor's cell with the given values of the `restored` names, and then put the learner's back."""
        theirs = {name: self.names.get(name, MISSING) for name in restored}
        self.names.update({name: self._given[name] for name in theirs})
        before = dict(self.names)
        value, error = self._run(number, aliased)
        changed = _changed(before, self.names)
        self._shadowed -= changed
        for name in changed if self._cells[number].role is not Role.IMPORTS else ():
            if name in self.names and not name.startswith("@"):
                self._given[name] = self.names[name]
        self.names.update({name: one for name, one in theirs.items() if name not in changed and one is not MISSING})
        if self._cells[number].role is not Role.TEST:
            self._helpers -= changed
        # No test runs in the learner's kernel, so its variables never replace theirs.
        for name in changed & self._helpers:
            if (own := theirs.get(name, before.get(name, MISSING))) is not MISSING:
                self.names[name] = own
                self._shadowed |= {name} & self._given.keys()
        return value, error

    def _note_shadows(self, cell: Cell, before: dict[str, Any]) -> None:
        """Note the given and the built-in names that a learner's cell has rebound. A given function may rebind any."""
        answers = self._answers
        changed = _changed(before, self.names)
        self._helpers |= {name for name in changed & statements.bound(cell.source) - answers if name.strip("_")}
        shadowed = {name for name in changed if name in self._given or (name not in answers and name in vars(builtins))}
        if shadowed and not any(one.binds_anything for one in statements.statements(cell.source)):
            shadowed &= statements.bound(cell.source)
        self._shadowed |= {name for name in shadowed if name.strip("_")}

    def _read_by(self, number: int, directly: Collection[str] | None = None) -> set[str]:
        """Return the rebound given names that an instructor's cell reads, `directly` or through a given function."""
        if not (shadowed := self._shadowed & self._given.keys()):
            return set()
        above = Names([cell.source for cell in self._cells[:number] if cell.role not in LEARNERS])
        own = reads(self._cells[number].source)
        indirectly = {
            name for one in above.statements.values() if one.binds & above.reach(own) for name in one.uses_later
        }
        return shadowed & {*(own if directly is None else directly), *indirectly}

    def _run(self, number: int, aliased: Collection[str] = ()) -> tuple[Any, BaseException | None]:
        cell = self._cells[number]
        is_test = cell.role is Role.TEST
        file = f"cell-{number + 1}/{TESTS_FILE if is_test else 'a given cell'}"
        file = f"<cell {number + 1}>" if cell.role in LEARNERS else file
        # A learner's test cell starts with the magic, so the tests start in its second line.
        source = f"#\n{statements.as_python(cell.source)}" if is_test else cell.source
        is_wrapped = bool(statements.TRANSPARENT_CELL_MAGIC.match(source))
        pending = [cell]

        def parse(text: str, filename: str = file, symbol: str = "exec") -> ast.Module:
            """Parse the cell, or the code that one of its magics runs."""
            tree = ast.parse(text, file if cell.role not in LEARNERS else "your cell")
            starts = [(node.lineno, node.col_offset) for node in tree.body]
            if cell.role in (Role.GIVEN, Role.TEST) and "ssert" in text:
                tree = assertions.rewritten(text, file)
            for node in ast.walk(tree) if aliased else ():
                if isinstance(node, ast.Name) and node.id in aliased:
                    node.id = ALIAS.format(node.id)
            is_wrapper = is_wrapped and "get_ipython().run_cell_magic(" in text
            if pending and not is_wrapper:
                tree.body = list(self._instrumented(pending.pop(), tree, starts))
            return tree

        def reached(index: int) -> None:
            self._reached(number, index)
            if cell.stop and index >= cell.stop[0]:
                raise type(cell.stop[1], (Exception,), {})(cell.stop[2])

        def failed(index: int) -> None:
            """Let an instructor's cell continue after a statement that an answer may have broken."""
            error = sys.exc_info()[1]
            assert error is not None
            if is_test:
                self._on_failure(error)
            if cell.role is Role.GIVEN:
                node = nodes(cell.source)[index]
                in_answer = any(frame.file.startswith("<cell") for frame in learner_frames(error))
                uses_answer = statements.analyze(node).uses_now & self._answers
                if not (in_answer or uses_answer or isinstance(error, NameError)):
                    raise error
                self.errors.append((error, cell._replace(source=ast.unparse(node))))

        vars(builtins).update({HOOK: reached, FAILED: failed})
        self._reached(number, 0)
        self._choose_loop(source)
        self._results.source = source
        self._shell.compile.ast_parse = parse  # type: ignore[method-assign, assignment]
        value, error = self._shell.evaluate(file, source)
        if isinstance(error, DriverError):
            raise error
        return value, error

    def _choose_loop(self, source: str) -> None:
        """Prepare the event loop for the next cell."""
        if not self._loop and re.search(r"async|await", source):
            self._loop = asyncio.new_event_loop()
            self._shell.loop_runner = self._loop.run_until_complete
        if self._loop:
            asyncio.set_event_loop(self._loop)
        # A kernel's loop is always running, which `asyncio.run` does not allow. So it runs only where it is needed.
        self._needs_loop |= bool(NEEDS_RUNNING_LOOP.search(source))
        self._runs_loop |= bool(RUNS_LOOP.search(source))
        vars(self._shell).pop("should_run_async", None)
        if self._needs_loop and not self._runs_loop:
            self._shell.should_run_async = lambda *_, **__: True  # type: ignore[method-assign]

    def _instrumented(self, cell: Cell, tree: ast.Module, starts: Sequence[tuple[int, int]]) -> Iterator[ast.stmt]:
        """Yield the statements of a cell that run, each after a call of the hook. pytest makes several of an assert."""

        def index_of(node: ast.stmt) -> int:
            if isinstance(node, ast.Import) and (node.names[0].asname or "").startswith("@"):  # pytest has added it.
                return -1
            return max(0, bisect.bisect(starts, (node.lineno, node.col_offset)) - 1)

        for index, group in itertools.groupby(tree.body, index_of):
            body = list(group)
            node = body[-1]
            if index in cell.left_out:
                continue
            if cell.role is Role.IMPORTS and statements.analyze(node).binds <= self.names.keys():
                continue
            if index > 0 or cell.stop:  # `_run` has reported the first statement.
                yield _at(node, _call(HOOK, index))
            has_value = cell.role is not Role.IMPORTS and node is tree.body[-1]
            ends_at_failure = cell.role in LEARNERS or cell is self._cells[-1]
            if index < 0 or ends_at_failure or has_value or getattr(node, "module", "") == "__future__":
                yield from body
            else:
                handler = _at(node, ast.ExceptHandler(None, None, [_call(FAILED, index)]))
                yield ast.copy_location(ast.Try(body, [handler], [], []), node)


def _call(hook: str, index: int) -> ast.stmt:
    return ast.Expr(ast.Call(ast.Name(hook, ast.Load()), [ast.Constant(index)], []))


def _at(place: ast.stmt, node: Node) -> Node:
    return ast.fix_missing_locations(ast.copy_location(node, place))


def _is_bound(node: ast.Name) -> bool:
    return not isinstance(node.ctx, ast.Load)


def _changed(before: dict[str, Any], after: dict[str, Any]) -> set[str]:
    return {name for name in {*before, *after} if before.get(name, MISSING) is not after.get(name, MISSING)}
