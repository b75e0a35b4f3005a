"""The main program of a child process: load the learner's code, and pass it to the check's driver function.

Standard input carries a `StartRequest` on one line, followed by the serialized answer. The process writes its reports
(see `reports`) to a separate file descriptor. On SIGUSR1, it reports its current stack as the event "stands".
"""

from __future__ import annotations

import bdb
import contextlib
import dataclasses
import functools
import importlib
import inspect
import itertools
import json
import linecache
import os
import pathlib
import signal
import sys
import threading
import traceback
import types
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from labsupport import locations
from labsupport.copying.own_modules import is_own
from labsupport.copying.packing import EVERYWHERE, CopyingUnpickler, unpack
from labsupport.node.messages import KNOWN
from labsupport.observe.child.clock import CLOCK
from labsupport.observe.child.peer import run_with_peer
from labsupport.observe.child.recording import hooks
from labsupport.observe.child.recording.entries import Detail
from labsupport.observe.child.recording.recorder import Recorder
from labsupport.observe.child.recording.tracer import Tracer
from labsupport.observe.child.reporting import Tell, callback_frames, user_frames
from labsupport.observe.child.reports import LOADING, Result

BESIDE = locations.COURSE / "lessons" / "idl"  # The notebooks find their .proto and .thrift files in this folder.
# The grader's memory limit counts each thread's whole stack, so Linux's usual 8 MB would allow only about 90 threads.
# A learner's own check has the same size, so that deep recursion in a thread gets the same verdict there.
THREAD_STACK_BYTES = 2 << 20


@dataclasses.dataclass(frozen=True)
class StartRequest:
    """The instructions that a check sends to a new child process.

    Attributes:
        driver: The function to call, as "module:function".
        args: The driver's keyword arguments, which must be JSON values.
        takes, kind, name, files: Copies of the `Answer` attributes with the same names.
        path: Directories to add to `sys.path`.
        number: The number of child processes that were started earlier for the same answer.
        detail, record_fd: What to record for display (a `Detail`), and the file descriptor to which to write it.
        clock_fd: The pipe that carries the commands for the answer's clock. Without one, no clock is installed.
    """

    driver: str
    args: Mapping[str, Any]
    takes: Sequence[str]
    kind: str
    name: str
    path: Sequence[str]
    number: int
    files: Mapping[str, str]
    detail: int = Detail.NOTHING
    record_fd: int = -1
    clock_fd: int = -1

    def encode(self) -> bytes:
        """Return the request as one line of JSON."""
        return json.dumps(vars(self)).encode() + b"\n"

    @classmethod
    def decode(cls, line: bytes) -> StartRequest:
        """Parse a line that `encode` has produced."""
        return cls(**json.loads(line))


def load(kind: str, data: bytes, name: str, takes: Sequence[str], number: int) -> types.SimpleNamespace:
    """Load the learner's code, and return a namespace that holds the objects named in `takes`.

    The namespace also holds a replacement for the built-in `hash`, and `load_again`, a function that repeats this call
    and can be pickled. A spawned process needs that function, because it inherits nothing.

    Normally, Python's hash of a string differs between processes. All children share one hash seed, which would hide
    that from code that relies on `hash`. The learner's code therefore gets a `hash` that depends on the child's number.
    """

    def salted_hash(value: Any) -> int:
        # A `__hash__` method must still find the keys that it stored while the answer was being loaded.
        if sys._getframe(1).f_code.co_name == "__hash__":
            return hash(value)
        return hash(value if isinstance(value, int | float) else (number, value))

    helpers = {"hash": salted_hash, "load_again": functools.partial(load, kind, data, name, takes, number)}
    # A set of all names would change their reference counts, for which a forked process must copy many pages.
    last_imported = next(reversed(sys.modules))
    if kind == "pickle":
        objects, messages = unpack(data, CopyingUnpickler)
        KNOWN.update(messages)
        _replace_hash(objects, last_imported, salted_hash)
        return types.SimpleNamespace(**helpers, **dict(zip(takes, objects, strict=True)))
    source = data.decode()
    linecache.cache[name] = (len(source), None, source.splitlines(keepends=True), name)
    module = types.ModuleType("__main__")
    module.__file__ = name
    module.__dict__["hash"] = salted_hash
    sys.modules["__main__"] = module
    exec(compile(source, name, "exec"), module.__dict__)
    missing = [wanted for wanted in takes if wanted not in module.__dict__]
    if missing:
        raise NameError(f"the answer does not define {', '.join(missing)}")
    found = {wanted: module.__dict__[wanted] for wanted in takes}
    _replace_hash(found.values(), last_imported, salted_hash)
    return types.SimpleNamespace(**helpers, **found)


def _replace_hash(objects: Iterable[Any], last_imported: str, replacement: Callable[[Any], int]) -> None:
    """Make the learner's functions, classes and newly imported modules call `replacement` instead of `hash`."""
    for name in _imported_after(last_imported):
        if is_own(sys.modules[name]):
            vars(sys.modules[name]).setdefault("hash", replacement)
    for value in objects:
        for part in vars(value).values() if isinstance(value, type) else [value]:
            space = getattr(part, "__globals__", {})
            if str(space.get("__name__")).partition(".")[0] not in EVERYWHERE:
                space.setdefault("hash", replacement)


def _imported_after(name: str) -> list[str]:
    """Return the names that follow `name` in `sys.modules`, which is in the order of import."""
    return list(itertools.takewhile(name.__ne__, reversed(sys.modules)))


def write_files(files: Mapping[str, str], folder: pathlib.Path) -> None:
    """Write the learner's own files into `folder`, and make them importable as they are in a notebook."""
    for name, text in files.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
    if files:
        sys.path.insert(0, str(folder))
        importlib.invalidate_caches()


def unload_files(paths: Iterable[str]) -> dict[str, types.ModuleType]:
    """Remove the learner's modules with these relative paths from `sys.modules`, and return the removed modules.

    A package is removed as a whole, because it would otherwise keep a reference to each of its old submodules.
    """
    top_level = {pathlib.PurePath(path).parts[0].removesuffix(".py") for path in paths}
    loaded = [name for name in list(sys.modules) if name.partition(".")[0] in top_level]
    return {name: sys.modules.pop(name) for name in loaded}


def _start_recording(request: StartRequest, tell: Tell, check_module: str) -> Tracer | None:
    """Record output from now on, if the request asks for it. Return the tracer to start once the answer has loaded."""
    if not request.detail:
        return None
    recorder = Recorder(request.record_fd, check_files=[str(sys.modules[check_module].__file__)])
    tell._recorder = recorder
    hooks.record_output(recorder)
    has_lines = request.detail == Detail.LINES
    if has_lines:
        hooks.record_sends(recorder)
    return Tracer(recorder, has_lines)


def pass_breakpoints() -> None:
    """Make `breakpoint` and ``pdb.set_trace`` do nothing. A debugger would find no input, and end the program."""
    sys.breakpointhook = lambda *_, **__: None
    bdb.Bdb.set_trace = lambda *_, **__: None  # type: ignore[method-assign]


def read_request() -> tuple[StartRequest, bytes]:
    """Read the request and the serialized answer from standard input, and extend `sys.path` as requested."""
    request = StartRequest.decode(sys.stdin.buffer.readline())
    sys.path[:0] = [entry for entry in request.path if entry not in sys.path]
    return request, sys.stdin.buffer.read()


def prepare(request: StartRequest, tell: Tell, driver_module: str) -> Tracer | None:
    """Set up the files, the clock and the recording. Return the tracer to start once the answer has loaded."""
    write_files(request.files, pathlib.Path.cwd())
    pass_breakpoints()
    if request.clock_fd >= 0:
        CLOCK.install(tell, request.clock_fd, driver_file=str(sys.modules[driver_module].__file__))
    tracer = _start_recording(request, tell, check_module=driver_module)
    tell(LOADING)
    return tracer


def main(report: int) -> int:
    """Run the learner's code as the `StartRequest` on standard input specifies, and return the exit status.

    Events, the result and any exception are written to the file descriptor `report`.
    """
    threading.stack_size(THREAD_STACK_BYTES)
    tell = Tell(report)
    request, data = read_request()
    # Create a symlink to the folder of .proto and .thrift files, so that the learner's code finds them at the same
    # relative path as in a notebook.
    with contextlib.suppress(OSError):
        os.symlink(BESIDE, BESIDE.name)

    def report_stack(signal_number: int, frame: types.FrameType | None) -> None:
        main_stack = traceback.extract_stack(frame)
        own = user_frames(main_stack)
        others = [other for thread, other in sys._current_frames().items() if thread != threading.get_ident()]
        stacks = [own, *(user_frames(traceback.extract_stack(other)) for other in others)]
        tell("stands", frames=own, of_threads=list(filter(None, stacks)), of_callback=callback_frames(main_stack))

    signal.signal(signal.SIGUSR1, report_stack)
    try:
        module, _, function = request.driver.partition(":")
        driver = getattr(importlib.import_module(module), function)
        if driver is run_with_peer:
            module = request.args["target"].partition(":")[0]
            importlib.import_module(module)
        tracer = prepare(request, tell, module)
        given = load(request.kind, data, request.name, request.takes, request.number)
        if tracer:
            tracer.start()
        value = driver(given, tell, **request.args)
        if inspect.iscoroutine(value):
            import asyncio  # The check's own process imports this module too, and rarely needs asyncio.

            value = asyncio.run(value)
        tell.send(Result(value))
    # Catch BaseException, so that SystemExit and KeyboardInterrupt are also reported to the check.
    except BaseException as error:
        tell.failed(error)
        return 1
    return 0
