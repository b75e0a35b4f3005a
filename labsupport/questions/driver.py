"""Run a question's script in a child process, with the learner's definitions in their places."""

from __future__ import annotations

import ast
import asyncio
import base64
import functools
import inspect
import linecache
import os
import re
import reprlib
import sys
import traceback
import types
from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from labsupport import statements
from labsupport.checks import assertions
from labsupport.slicing import Position, Program

TESTS_FILE = "the test cell"
CHANGED = "changed files"
UNCHANGED_S = 1_000_000_000  # A given file has this modification time until the code writes to it.
FINISHED = "the tests ran to their end"


class Work(Program):
    """A learner's cells, in the order in which they ran. They include earlier versions and experiments.

    Attributes:
        known: The names that are already defined, and so are not taken from these cells.
    """

    def __init__(self, sources: Sequence[str]) -> None:
        super().__init__(sources)
        self.known: set[str] = set()
        self._asked: Collection[str] = ()
        self._last_cell = 0

    def binding(self, name: str, at: Position) -> Position | None:
        return None if name in self.known else super().binding(name, at)

    def changes(self, name: str, binding: Position, before: Position) -> list[Position]:
        # Before the answer, a learner may build up a helper in several cells. A use of the answer is an experiment.
        return [
            one
            for one in super().changes(name, binding, before)
            if one.cell == binding.cell
            or (one.cell < self._last_cell and self.statements[one].uses_now.isdisjoint(self._asked))
        ]

    def cells_of(self, names: Collection[str]) -> set[int]:
        """Return the indexes of the latest cells that define these names, or that try to and are not valid Python."""
        invalid = [index for index, source in enumerate(self.sources) if not statements.is_valid(source)]
        found = set()
        for name in names:
            definition = re.compile(rf"\b(?:def|class) +{name}\b|^{name} *=", re.MULTILINE)
            cells = [index for index in invalid if definition.search(self.sources[index])]
            cells += [one.cell for one in self._bindings.get(name, ())]
            found.update(sorted(cells or invalid)[-1:])
        return found

    def definitions(self, names: Collection[str], is_whole: bool) -> Iterator[str]:
        """Yield the code that defines `names`. If `is_whole`, this includes the rest of their cells."""
        self.known.difference_update(names)
        cells = self.cells_of(names)
        self._asked = names
        self._last_cell = max(cells, default=0)
        if invalid := [self.sources[index] for index in cells if not statements.is_valid(self.sources[index])]:
            yield from invalid
            return
        for _, source in self.slice(names, self.end, whole=cells if is_whole else ()):
            yield source


class _Notebook:
    """The global names and the event loop that a notebook's cells share. Magics and shell commands do nothing."""

    def __init__(self) -> None:
        sys.modules["__main__"] = types.ModuleType("__main__")
        self.names = vars(sys.modules["__main__"])
        methods = ("run_line_magic", "run_cell_magic", "system", "getoutput")
        shell = types.SimpleNamespace(**dict.fromkeys(methods, lambda *_: None))
        self.names.update(display=print, get_ipython=lambda: shell)
        self._count = 0

    @functools.cached_property
    def _loop(self) -> asyncio.AbstractEventLoop:
        return asyncio.new_event_loop()

    def run(self, source: str, name: str = "") -> None:
        """Run the instructor's code, which tracebacks call `name`, or without a name the learner's."""
        self._count += 1
        file = f"cell-{self._count}/{name}" if name else f"<cell {self._count}>"
        source = statements.as_python(source)
        linecache.cache[file] = (len(source), None, source.splitlines(keepends=True), file)
        tree = assertions.rewritten(source, file) if name else ast.parse(source, "your cell")
        code = compile(tree, file, "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
        result = eval(code, self.names)
        if code.co_flags & inspect.CO_COROUTINE:
            self._loop.run_until_complete(result)


def run_tests(
    given: Any,
    tell: Any,
    cells: Sequence[str],
    takes: Sequence[str],
    tests: str,
    steps: Sequence[tuple[str, Sequence[str]]],
    urls: Mapping[str, str],
    files: Mapping[str, str],
) -> str:
    """Return `FINISHED` if the tests pass, and otherwise raise the exception that best explains why they do not."""
    for system, url in urls.items():
        _use_server(system, url)
    for name, content in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(base64.b64decode(content))
        os.utime(name, (UNCHANGED_S, UNCHANGED_S))
    paths = {name: Path(name).absolute() for name in files}
    sys.path.insert(0, os.getcwd())
    try:
        _run(cells, takes, tests, steps)
    finally:
        if changed := [name for name, path in paths.items() if not path.exists() or path.stat().st_mtime > UNCHANGED_S]:
            tell(CHANGED, names=changed)
    return FINISHED


def _run(cells: Sequence[str], takes: Sequence[str], tests: str, steps: Sequence[tuple[str, Sequence[str]]]) -> None:
    notebook = _Notebook()
    work = Work(cells)
    errors: list[tuple[Exception, str]] = []
    tested = set(re.findall(r"\w+", tests))
    for given_source, names in steps:
        # An answer's cell must not replace a helper or a value that the lesson gives to the tests.
        fixed = set() if given_source else (work.known & tested).difference(names)
        kept = {name: value for name, value in notebook.names.items() if name in fixed}
        is_own = not set(names).isdisjoint(takes)
        for source in [given_source] if given_source else work.definitions(names, is_whole=is_own):
            try:
                notebook.run(source, "a given cell" if given_source else "")
            except Exception as error:  # As in a notebook, what the cell has defined so far remains.
                errors.append((error, source))
        notebook.names.update(kept)
        work.known.update(names)
    # A test that expects an exception must not pass because the answer is missing.
    for name in (name for source, names in steps if not source for name in names if name not in notebook.names):
        raise _cause(name, errors) or NotImplementedError(f"no cell that has run defines `{name}`")
    try:
        # In the learner's notebook, the first line of the cell is the magic.
        notebook.run(f"\n{tests}", TESTS_FILE)
    except NameError as error:
        raise _cause(error.name or "", errors) or error from None
    except assertions.FailedAssertion as error:
        if values := ", ".join(_loop_values(error, f"\n{tests}")):
            error.args = (f"{error}\nin the loop, with {values}",)
        raise


def _loop_values(error: Exception, tests: str) -> Iterator[str]:
    """Describe the variables of the test cell's loops in which an assertion has failed."""
    loops = [node for node in ast.walk(ast.parse(statements.as_python(tests))) if isinstance(node, ast.For)]
    for frame, line in traceback.walk_tb(error.__traceback__):
        for loop in loops if frame.f_code.co_filename.endswith(TESTS_FILE) else ():
            for node in ast.walk(loop.target) if loop.lineno < line <= (loop.end_lineno or 0) else ():
                if isinstance(node, ast.Name) and node.id in frame.f_locals:
                    yield f"{node.id} = {reprlib.repr(frame.f_locals[node.id])}"


def _cause(name: str, errors: Sequence[tuple[Exception, str]]) -> Exception | None:
    """Return the exception that kept a cell from defining `name`, if any."""
    for position, (error, source) in enumerate(errors):
        if isinstance(error, SyntaxError) or name in statements.bound(source):
            return (isinstance(error, NameError) and _cause(error.name or "", errors[:position])) or error
    return None


def _use_server(system: str, url: str) -> None:
    """Make a service such as ``Redis.shared().start()`` connect to the check's server, instead of starting one."""
    from labsupport import services

    kind = getattr(services, system)
    os.environ[kind.pin.variable] = url
    start = kind.start
    kind.start = lambda service, external=True: start(service)
