"""Run a question in a child process: the instructor's cells with the learner's in their places, and then the tests."""

from __future__ import annotations

import ast
import base64
import contextlib
import io
import numbers
import os
import random
import re
import reprlib
import shutil
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from labsupport import statements
from labsupport.checks import answer_files, assertions
from labsupport.checks.shell import Shell
from labsupport.observe.child.reporting import user_frames
from labsupport.questions import attempts, merging, replacing
from labsupport.questions.events import CHANGED, LAST_ATTEMPT, REACHED, STARTED, TESTS_FILE
from labsupport.questions.names import Names, nodes, reads
from labsupport.questions.running import Notebook
from labsupport.questions.script import LEARNERS, SKIP_TAG, Cell, Role, Script, Work
from labsupport.slicing import Position

UNCHANGED_S = 1_000_000_000  # A given file has this modification time until the code writes to it.


def run_tests(
    given: Any,
    tell: Any,
    script: Sequence[Any],
    work: Sequence[Sequence[Any]],
    is_history: bool,
    attempt: int,
    may_guess: bool,
    endless: Sequence[str],
    urls: Mapping[str, Sequence[str]],
    files: Mapping[str, str],
    is_secret: bool = False,
    solutions: Mapping[str, str] | None = None,
) -> dict[str, float | None] | None:
    """Return the score of tests that pass, or raise the exception that best explains why they do not.

    The result is None if there is no such `attempt`, or if the `solutions` replace nothing.

    Args:
        is_history: Whether `work` comes from a kernel, instead of from a notebook.
        attempt: 0 runs the notebook as it is. See `attempts.retries` for the others, and for `may_guess`.
        endless: The keys of the statements that never ended, or that ended the process, in an earlier run.
        is_secret: Whether to remove all files afterward, because a later process may share this sandbox.
        solutions: The source of each solution by ID, to run in the places of the answers that this one does not use.
    """
    question = Script.from_json(script)
    own = [Work(*one) for one in work]
    if not is_history and {one.name for one in own}.isdisjoint(cell.name for cell in question.cells):
        own = merging.identified(question, [Work("", one.source) for one in own])  # Release 1.6.0 stored no IDs.
    cells = merging.merged(question, merging.identified(question, own) if is_history else own)
    written = answer_files.written(cell.source for cell in cells)
    if solutions:
        if (replaced := replacing.with_solutions(cells, question.tests, solutions)) == cells:
            tell(LAST_ATTEMPT)
            return None
        cells = replaced
    cells = attempts.first(question, cells)
    lost = _lost(cells, endless, question.tests)
    cells = attempts.without(cells, lost)
    if attempt > len(retries := _retries(question, cells, may_guess) if attempt else []):
        return None

    folder = Path.cwd()
    cells_to_run = retries[attempt - 1] if attempt else cells
    progress = _Progress(cells_to_run, tell)
    for system, own_urls in urls.items():
        _use_servers(system, own_urls, progress.is_in_learners_cell, tell)
    _prepare(folder, files, written)
    result: dict[str, float | None] = {}
    try:
        result["score"] = _run(question, cells_to_run, lost, bool(attempt), progress)
        return result
    finally:
        score = result.get("score", 0)
        may_retry = not result or (score is not None and score < question.full_score)
        if may_retry and attempt == len(retries or _retries(question, cells, may_guess)):
            tell(LAST_ATTEMPT)
        paths = {name: folder / name for name in files}
        if changed := [name for name, path in paths.items() if not path.exists() or path.stat().st_mtime > UNCHANGED_S]:
            tell(CHANGED, names=changed)
        for path in folder.iterdir() if is_secret and folder.is_dir() else ():
            with contextlib.suppress(OSError):
                shutil.rmtree(path) if path.is_dir() and not path.is_symlink() else path.unlink()


def _prepare(folder: Path, files: Mapping[str, str], written: Mapping[str, str]) -> None:
    """Fill the working directory. A submitted copy of a file that the cells write must not replace running them."""
    for name in written:
        with contextlib.suppress(OSError, ValueError):
            if (folder / name).resolve().is_relative_to(folder.resolve()):
                (folder / name).unlink()
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(base64.b64decode(content))
        os.utime(folder / name, (UNCHANGED_S, UNCHANGED_S))
    for path in {folder, *(folder / parent for name in files for parent in Path(name).parents)}:
        os.utime(path, (UNCHANGED_S, UNCHANGED_S))
    sys.path.insert(0, str(folder))


def _lost(cells: Sequence[Cell], endless: Sequence[str], tests: str) -> list[Position]:
    """Return the positions of the `endless` statements, other than those of the question's own answer.

    An earlier test cell ends at such a statement, as if it were interrupted, so that a loop is not awaited once for
    each assertion. Only its assignments to the names that the `tests` use still run.
    """
    lost = {
        Position(number, index)
        for index in {int(key.partition(" ")[2]) for key in endless}
        for number, cell in enumerate(cells)
        if cell.role is not Role.OWN and cell.key(index) in endless
    }
    if ends := [one for one in lost if cells[one.cell].role is Role.TEST]:
        names = Names([cell.source for cell in cells])
        needed = names.reach(reads(tests))
        for position, one in names.statements.items():
            if any(end.cell == position.cell and end < position for end in ends) and not one.binds & needed:
                lost.add(position)
    return sorted(lost)


def _retries(script: Script, cells: Sequence[Cell], may_guess: bool) -> list[list[Cell]]:
    """Return the attempts that can end differently from the first one."""
    bound = {role: set[str]() for role in Role}
    for cell in cells:
        bound[cell.role] |= statements.bound(cell.source) - set(cell.names)
    is_shadowed = bound[Role.GIVEN] & reads(script.tests) & set().union(*map(bound.__getitem__, LEARNERS))
    found = [] if is_shadowed else [list(cells)]
    for one in attempts.retries(script, cells, may_guess):
        if one not in found:
            found.append(one)
    return found if is_shadowed else found[1:]


class _Progress:
    """Reports each statement before it runs."""

    def __init__(self, cells: Sequence[Cell], tell: Any) -> None:
        self._cells = cells
        self._tell = tell
        self._at = Position(-1)

    def __call__(self, number: int, index: int) -> None:
        if (number, index) == self._at:
            return
        may_skip = number < len(self._cells) and self._cells[number].role is not Role.OWN
        self._tell(REACHED, cell=number, key=self._cells[number].key(index) if may_skip else "", began=time.monotonic())
        self._at = Position(number, index)

    def is_in_learners_cell(self) -> bool:
        return 0 <= self._at.cell < len(self._cells) and self._cells[self._at.cell].role in LEARNERS


class _Complaints(io.TextIOWrapper):
    """Standard error, which notes whether the instructor's code has written to it anything but a warning."""

    has_any = False

    def write(self, text: str) -> int:
        stack = traceback.extract_stack()
        is_warning = any("warnings" in Path(frame.filename).name for frame in stack)
        self.has_any |= not is_warning and any(one.file.startswith("cell-") for one in user_frames(stack)[-1:])
        return super().write(text)


def _run(
    script: Script, cells: Sequence[Cell], lost: Sequence[Position], is_retry: bool, progress: _Progress
) -> float | None:
    """Run the cells and the tests. Return their final number, if they have one; see `Script.full_score`."""
    if any(cell.role is Role.OWN and "KeyboardInterrupt" in cell.stop[1:2] for cell in cells):
        raise assertions.FailedAssertion(
            "your answer's cell was interrupted; look for an endless loop, and run it again"
        )
    notebook = Notebook(cells, script.tests, progress)
    random.seed(script.seed)
    notebook.run_cells()
    errors = [*_skipped_names(script), *((error, cell.source) for error, cell in notebook.errors)]
    for number, index in lost:
        for node in nodes(cells[number].source)[index : index + 1]:
            text = ast.unparse(node)
            unfinished = assertions.FailedAssertion(f"the tests need `{text.splitlines()[0]}`, which did not finish")
            if cells[number].role is Role.GIVEN and statements.analyze(node).changes & reads(script.tests):
                raise unfinished
            errors.insert(0, (unfinished, text))
    # The starter of an answer that only has an effect raises this at once.
    stubs = [error for error, cell in notebook.errors if cell.role is Role.OWN and _is_stub(error)]
    # A test that expects an exception must not pass because the answer is missing.
    for name in (name for name in script.needs if name not in notebook.names):
        raise _cause(name, errors) or NotImplementedError(f"no cell that has run defines `{name}`")
    complaints = _Complaints(open(2, "wb", closefd=False), errors="backslashreplace", write_through=True)  # noqa: SIM115
    try:
        with contextlib.redirect_stderr(complaints) if script.full_score else contextlib.nullcontext():
            value = notebook.run_tests(is_shared=is_retry)
    except Exception as error:
        if stubs:
            raise stubs[0] from None
        if isinstance(error, NameError):
            raise _cause(error.name or "", errors) or error from None
        is_assertion = isinstance(error, assertions.FailedAssertion)
        if is_assertion and (values := ", ".join(_loop_values(error, f"\n{script.tests}"))):
            error.args = (f"{error}\nin the loop, with {values}",)
        failed = notebook.failed_tests | {one.cell for one in lost}
        if is_assertion and (earlier := ", ".join(_sharing_data(script, cells, failed))):
            error.args = (f"{error}\nThe tests of {earlier} ran first and did not pass, which may affect this one",)
        raise
    finally:
        complaints.flush()
    if complaints.has_any:
        return 0
    is_number = isinstance(value, numbers.Real) and not isinstance(value, bool)
    return max(0.0, float(value)) if is_number else None


def _skipped_names(script: Script) -> Iterator[tuple[BaseException, str]]:
    """Yield, in the form that `_cause` takes, why each name of a skipped cell is undefined."""
    for name in {name for cell in script.cells if cell.role is Role.SKIPPED for name in statements.bound(cell.source)}:
        why = f"`{name}` comes from a demonstration (tagged {SKIP_TAG}), which does not run before the tests"
        yield assertions.FailedAssertion(f"{why}; define it in another cell"), f"{name} = None"


def _sharing_data(script: Script, cells: Sequence[Cell], failed: set[int]) -> list[str]:
    """Return the questions of the `failed` test cells that may use the same data as the script's tests."""
    if not (earlier := [cells[number] for number in sorted(failed) if cells[number].question]):
        return []
    names = Names([cell.source for cell in cells])
    data = names.reach(reads(script.tests)) & names.mutable
    return [
        cell.question for cell in earlier if data & (names.reach(reads(cell.source)) | statements.bound(cell.source))
    ]


def _is_stub(error: BaseException) -> bool:
    return type(error).__name__ == NotImplementedError.__name__


def _loop_values(error: Exception, tests: str) -> Iterator[str]:
    """Describe the variables of the test cell's loops in which an assertion has failed."""
    loops = [node for node in ast.walk(ast.parse(statements.as_python(tests))) if isinstance(node, ast.For)]
    for frame, line in traceback.walk_tb(error.__traceback__):
        for loop in loops if frame.f_code.co_filename.endswith(TESTS_FILE) else ():
            for node in ast.walk(loop.target) if loop.lineno < line <= (loop.end_lineno or 0) else ():
                if isinstance(node, ast.Name) and node.id in frame.f_locals:
                    yield f"{node.id} = {reprlib.repr(frame.f_locals[node.id])}"


def _cause(name: str, errors: Sequence[tuple[BaseException, str]]) -> BaseException | None:
    """Return the exception that kept a cell from defining `name`, if any."""
    for position, (error, source) in reversed(list(enumerate(errors))):
        if name in statements.bound(source) or (not statements.is_valid(source) and name in re.findall(r"\w+", source)):
            return (isinstance(error, NameError) and _cause(error.name or "", errors[:position])) or error
    return None


def _use_servers(system: str, urls: Sequence[str], is_learners: Callable[[], bool], tell: Any) -> None:
    """Make each service such as ``Redis().start()`` connect to its own server of the check, instead of starting one.

    The instructor's cells take the `urls` from the front, and the learner's from the back, so that a learner's
    experiment cannot make two given services share a server. If there are too few, they are used again.
    """
    from labsupport import services

    kind = getattr(services, system)
    os.environ[kind.pin.variable] = urls[0]
    start = kind.start
    taken = {False: 0, True: 0}
    lock = threading.RLock()

    def connect(service: Any, external: bool = True) -> Any:
        with lock:
            if service in services.running_services():
                return start(service)
            from_back = is_learners()
            index = taken[from_back] % len(urls)
            os.environ[kind.pin.variable] = url = urls[-1 - index if from_back else index]
            start(service)
            if service.url == url:  # A cluster has started processes of its own.
                taken[from_back] += 1
                tell(STARTED, system=system)
            return service

    kind.start = connect


def warm() -> None:
    """Start the shell, so that forked processes inherit what IPython initializes on first use."""
    Shell.instance().run("warm", "pass")
