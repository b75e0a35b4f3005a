"""Run a notebook in a child process, with the learner's cells between the instructor's, and report every test."""

from __future__ import annotations

import ast
import base64
import contextlib
import functools
import io
import mmap
import numbers
import os
import random
import re
import reprlib
import sys
import threading
import time
import traceback
import weakref
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from labsupport import statements
from labsupport.checks import answer_files, assertions
from labsupport.checks.shell import Shell
from labsupport.observe.child.failures import MAX_OUTPUT_BYTES
from labsupport.observe.child.reporting import learner_frames, user_frames
from labsupport.observe.child.reports import SECTION
from labsupport.questions import attempts, merging, replacing
from labsupport.questions.events import FINISHED, REACHED, STARTED, TESTED, TESTS_FILE
from labsupport.questions.names import Names, nodes, reads
from labsupport.questions.running import Notebook
from labsupport.questions.script import ANSWERS, LEARNERS, SKIP_TAG, Asked, Cell, Role, Script, Work
from labsupport.slicing import Position

UNCHANGED_S = 1_000_000_000  # A given file has this modification time until the code writes to it.
RESERVE_BYTES = 8 << 20  # If a cell uses up the memory, releasing this much lets the process report that.


def run_tests(
    given: Any,
    tell: Any,
    script: Sequence[Any],
    asked: Sequence[Sequence[Any]],
    work: Sequence[Sequence[Any]],
    is_history: bool,
    endless: Sequence[str],
    urls: Mapping[str, Sequence[str]],
    files: Mapping[str, str],
    attempt: int = 0,
    solutions: Mapping[str, str] | None = None,
) -> None:
    """Run the cells down to the script's tests, unless there is no such `attempt`, or the `solutions` replace nothing.

    Args:
        asked: The fields of an `Asked` for each test whose result is needed. The last is the script's own.
        is_history: Whether `work` comes from a kernel, instead of from a notebook.
        endless: The keys of the statements that never ended, or that ended the process, in an earlier run.
        attempt: 0 runs the notebook as it is. See `attempts.retries` for the others.
        solutions: The source of each solution by ID, to run in the places of the answers that the last does not use.
            The added statements that no other cell uses are then left out too.
    """
    tests = [Asked(*one) for one in asked]
    question = Script.from_json(script)
    own = [Work(*one) for one in work]
    if not is_history and {one.name for one in own}.isdisjoint(cell.name for cell in question.cells):
        own = merging.identified(question, [Work("", one.source) for one in own])  # Release 1.6.0 stored no IDs.
    cells = merging.merged(question, merging.identified(question, own) if is_history else own)
    written = answer_files.written(cell.source for cell in cells)
    if solutions:
        replaced = replacing.with_solutions(cells, question.tests, solutions)
        # The retries try both with and without the statements that they leave out, so those stay.
        *_, last_retry = attempts.retries(question.tests, replaced, tests[-1].may_guess)
        replaced = attempts.without(replaced, replacing.unused_additions(last_retry, question.tests, solutions))
        if replaced == cells:
            return
        cells = replaced
    cells = attempts.first(question, [*cells, Cell(tests[-1].name, Role.TEST, question.tests)])
    lost = _lost(cells, endless, tests)
    cells = attempts.without(cells, lost)
    if attempt:
        if attempt > len(retries := _retries(cells, tests[-1])):
            return
        cells = [*retries[attempt - 1], cells[-1]]

    run = _Run(question, cells, lost, bool(attempt), tell)
    for system, own_urls in urls.items():
        _use_servers(system, own_urls, run.is_in_learners_cell, tell)
    folder = Path.cwd()
    _prepare(folder, files, written)
    with mmap.mmap(-1, RESERVE_BYTES, flags=mmap.MAP_PRIVATE):
        try:
            run.all_cells({one.name: one for one in tests})
        except Exception:
            bytes(RESERVE_BYTES)  # Without memory, IPython fails with arbitrary errors. This then raises MemoryError.
            raise
    paths = {name: folder / name for name in files}
    changed = [name for name, path in paths.items() if not path.exists() or path.stat().st_mtime > UNCHANGED_S]
    tell(FINISHED, changed=changed, at=time.monotonic())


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


def _lost(cells: Sequence[Cell], endless: Sequence[str], asked: Sequence[Asked]) -> list[Position]:
    """Return the positions of the `endless` statements. The `asked` tests and their answers always run whole.

    Another test cell ends at such a statement, as if it were interrupted, so that a loop is not awaited once for each
    assertion. Only its assignments to the names that the asked tests use still run.
    """
    whole = {name for one in asked for name in (one.name, one.own)}
    lost = {
        Position(number, index)
        for index in {int(key.partition(" ")[2]) for key in endless}
        for number, cell in enumerate(cells)
        if cell.name not in whole and cell.key(index) in endless
    }
    if ends := [one for one in lost if cells[one.cell].role is Role.TEST]:
        names = Names([cell.source for cell in cells])
        tests = [cell.source for cell in cells if cell.role is Role.TEST and cell.name in whole]
        needed = names.reach(set().union(*map(reads, tests)))
        for position, one in names.statements.items():
            if any(end.cell == position.cell and end < position for end in ends) and not one.binds & needed:
                lost.add(position)
    return sorted(lost)


def _retries(cells: Sequence[Cell], test: Asked) -> list[list[Cell]]:
    """Return the cells above the last one, a test, for each attempt that can end differently from the first."""
    tests = cells[-1].source
    cells = [
        cell._replace(role=Role.OWN if cell.name == test.own else Role.ANSWER) if cell.role in ANSWERS else cell
        for cell in cells[:-1]
    ]
    bound = {role: set[str]() for role in Role}
    for cell in cells:
        bound[cell.role] |= statements.bound(cell.source) - set(cell.names)
    is_shadowed = bound[Role.GIVEN] & reads(tests) & set().union(*map(bound.__getitem__, LEARNERS))
    found = [] if is_shadowed else [cells]
    for one in attempts.retries(tests, cells, test.may_guess):
        if one not in found:
            found.append(one)
    return found if is_shadowed else found[1:]


class _Complaints(io.TextIOWrapper):
    """Standard error, which notes whether the instructor's code has written to it anything but a warning."""

    has_any = False

    def write(self, text: str) -> int:
        stack = traceback.extract_stack()
        is_warning = any("warnings" in Path(frame.filename).name for frame in stack)
        self.has_any |= not is_warning and any(one.file.startswith("cell-") for one in user_frames(stack)[-1:])
        return super().write(text)


def _track_origins(running_cell: Callable[[], int]) -> Mapping[threading.Thread, int]:
    """Return a table that receives, for each new thread, the cell that started it or its first ancestor."""
    origins = weakref.WeakKeyDictionary[threading.Thread, int]()
    start = threading.Thread.start

    def start_with_origin(self: threading.Thread) -> None:
        origins[self] = origins.get(threading.current_thread(), running_cell())
        start(self)

    threading.Thread.start = start_with_origin  # type: ignore[method-assign]
    return origins


@contextlib.contextmanager
def _collecting_from_new_threads(
    errors: list[BaseException], is_leftover: Callable[[threading.Thread], bool]
) -> Iterator[None]:
    """Add to `errors` each uncaught exception, other than `SystemExit`, of a thread that starts within the block."""
    earlier = threading.enumerate()
    print_traceback = threading.excepthook

    def collect(details: threading.ExceptHookArgs) -> None:
        error = details.exc_value
        thread = details.thread or threading.current_thread()
        is_new = thread not in earlier and not is_leftover(thread)
        if error is not None and not isinstance(error, SystemExit) and is_new:
            errors.append(error)
        print_traceback(details)

    threading.excepthook = collect
    try:
        yield
    finally:
        if threading.excepthook is collect:  # A hook that the block has installed stays, as in a notebook.
            threading.excepthook = print_traceback


class _Run:
    """Runs the cells. It reports each statement before it runs, and each test as soon as its result is certain."""

    def __init__(
        self, script: Script, cells: Sequence[Cell], lost: Sequence[Position], is_retry: bool, tell: Any
    ) -> None:
        self._script = script
        self._cells = cells
        self._lost = lost
        self._is_retry = is_retry
        self._tell = tell
        self._at = Position(-1)
        self._failed: set[int] = set()
        self._output = os.dup(1)  # A cell may close or replace the original.
        self._notebook = Notebook(cells, self._reached)
        self._origins = _track_origins(lambda: self._at.cell)

    def is_in_learners_cell(self) -> bool:
        return self._at.cell >= 0 and self._cells[self._at.cell].role in LEARNERS

    def all_cells(self, asked: Mapping[str, Asked]) -> None:
        last = asked[self._cells[-1].name]
        if any(cell.name == last.own and "KeyboardInterrupt" in cell.stop[1:2] for cell in self._cells):
            advice = "your answer's cell was interrupted; look for an endless loop, and run it again"
            self._fail(len(self._cells) - 1, last, assertions.FailedAssertion(advice))
            return
        random.seed(self._script.seed)
        for number, cell in enumerate(self._cells):
            self._start_section(cell.name)
            if cell.role is Role.TEST:
                self._test(number, asked.get(cell.name))
            else:
                self._notebook.run_cell(number)

    def _reached(self, number: int, index: int) -> None:
        if (number, index) != self._at:
            cell = self._cells[number]
            self._tell(REACHED, cell=number, name=cell.name, key=cell.key(index), began=time.monotonic())
            self._at = Position(number, index)

    def _start_section(self, name: str) -> None:
        with contextlib.suppress(Exception):  # A cell may have closed or replaced the stream.
            sys.stdout.flush()
        os.write(self._output, SECTION % name.encode())

    def _test(self, number: int, test: Asked | None) -> None:
        cell = self._cells[number]
        if test and (error := self._obstacle(number, test)):
            self._fail(number, test, error)
            if number == len(self._cells) - 1:
                return

        in_threads: list[BaseException] = []

        def on_failure(error: BaseException) -> None:
            if test and number not in self._failed:
                first = in_threads[0] if in_threads else error  # A thread's crash often causes the later failure.
                self._fail(number, test, self._explained(number, test, first))
            self._failed.add(number)

        stderr = _Complaints(open(2, "wb", closefd=False), errors="backslashreplace", write_through=True)  # noqa: SIM115
        watched = contextlib.redirect_stderr(stderr) if test and test.full_score else contextlib.nullcontext()
        with watched, _collecting_from_new_threads(in_threads, functools.partial(self._is_leftover, number, test)):
            value = self._notebook.run_test(number, self._is_retry and test is not None, on_failure)
        stderr.flush()
        if in_threads:
            on_failure(in_threads[0])
        if not test:
            self._tell(TESTED, name=cell.name)
        elif number not in self._failed:
            score = 0 if stderr.has_any else _score(value)
            is_short = score is not None and score < test.full_score
            self._tell(TESTED, name=cell.name, score=score, may_retry=is_short and self._may_retry(number, test))

    def _is_leftover(self, number: int, test: Asked | None, thread: threading.Thread) -> bool:
        """Return whether a thread descends from another answer or an earlier test, as a repeating timer's may."""
        origin = self._origins.get(thread, number)
        cell = self._cells[origin]
        return origin != number and cell.role in (*ANSWERS, Role.TEST) and not (test and cell.name == test.own)

    def _fail(self, number: int, test: Asked, error: BaseException) -> None:
        failed = {one for one in (*self._failed, *(cell for cell, _ in self._lost)) if one < number}
        is_assertion = isinstance(error, assertions.FailedAssertion) and error.__traceback__
        self._tell(
            TESTED,
            name=test.name,
            failure=(type(error).__name__, str(error)[:MAX_OUTPUT_BYTES], learner_frames(error)),
            suspects=_sharing_data(self._cells[: number + 1], failed) if is_assertion else [],
            may_retry=self._may_retry(number, test),
        )
        self._failed.add(number)
        self._start_section("")

    def _may_retry(self, number: int, test: Asked) -> bool:
        return self._is_retry or bool(_retries(self._cells[: number + 1], test))

    def _obstacle(self, number: int, test: Asked) -> BaseException | None:
        """Return why a test fails before it runs. One that expects an exception must not pass for lack of an answer."""
        for node in self._lost_above(number, Role.GIVEN):
            if statements.analyze(node).changes & reads(self._cells[number].source):
                return _unfinished(node)
        for name in (name for name in test.needs if name not in self._notebook.names):
            return _cause(name, self._errors(number)) or NotImplementedError(f"no cell that has run defines `{name}`")
        return None

    def _explained(self, number: int, test: Asked, error: BaseException) -> BaseException:
        """Return the exception that best explains why a test has raised `error`."""
        for earlier, cell in self._notebook.errors:  # The starter of an answer that only has an effect raises at once.
            if cell.name == test.own and type(earlier).__name__ == NotImplementedError.__name__:
                return earlier
        if isinstance(error, NameError):
            return _cause(error.name or "", self._errors(number)) or error
        is_assertion = isinstance(error, assertions.FailedAssertion)
        if is_assertion and (values := ", ".join(_loop_values(error, number, self._cells[number].source))):
            error.args = (f"{error}\nin the loop, with {values}",)
        return error

    def _errors(self, number: int) -> list[tuple[BaseException, str]]:
        """Return what has kept statements above a cell from defining their names, in the form that `_cause` takes."""
        lost = [(_unfinished(node), ast.unparse(node)) for node in self._lost_above(number, *Role)]
        raised = [(error, cell.source) for error, cell in self._notebook.errors]
        return [*reversed(lost), *_skipped_names(self._script), *raised]

    def _lost_above(self, number: int, *roles: Role) -> Iterator[ast.stmt]:
        for cell, index in self._lost:
            if cell < number and self._cells[cell].role in roles:
                yield from nodes(self._cells[cell].source)[index : index + 1]


def _score(value: Any) -> float | None:
    """Return a test cell's last value as a score, if it is a number. NumPy's small floats overflow in a comparison."""
    if not isinstance(value, numbers.Real) or isinstance(value, bool):
        return None
    try:
        return min(max(0.0, float(value)), sys.float_info.max)
    except OverflowError:  # An integer can be too large for a float.
        return 0 if value < 0 else sys.float_info.max


def _unfinished(node: ast.stmt) -> BaseException:
    return assertions.FailedAssertion(f"the tests need `{ast.unparse(node).splitlines()[0]}`, which did not finish")


def _skipped_names(script: Script) -> Iterator[tuple[BaseException, str]]:
    """Yield, in the form that `_cause` takes, why each name of a skipped cell is undefined."""
    for name in {name for cell in script.cells if cell.role is Role.SKIPPED for name in statements.bound(cell.source)}:
        why = f"`{name}` comes from a demonstration (tagged {SKIP_TAG}), which does not run before the tests"
        yield assertions.FailedAssertion(f"{why}; define it in another cell"), f"{name} = None"


def _sharing_data(cells: Sequence[Cell], failed: set[int]) -> list[str]:
    """Return the questions of the `failed` test cells that may use the same data as the last cell."""
    if not (earlier := [cells[number] for number in sorted(failed) if cells[number].question]):
        return []
    names = Names([cell.source for cell in cells[:-1]])
    data = names.reach(reads(cells[-1].source)) & names.mutable
    return [
        cell.question for cell in earlier if data & (names.reach(reads(cell.source)) | statements.bound(cell.source))
    ]


def _loop_values(error: BaseException, number: int, tests: str) -> Iterator[str]:
    """Describe the variables of the test cell's loops in which an assertion has failed."""
    loops = [node for node in ast.walk(ast.parse(f"\n{statements.as_python(tests)}")) if isinstance(node, ast.For)]
    for frame, line in traceback.walk_tb(error.__traceback__):
        for loop in loops if frame.f_code.co_filename == f"cell-{number + 1}/{TESTS_FILE}" else ():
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
