"""Run a notebook's function as the main program of its process, which Python then ends as it ends any script."""

from __future__ import annotations

import atexit
import contextlib
import gc
import importlib.machinery
import inspect
import os
import pathlib
import pickle
import signal
import socket
import sys
import threading
import time
import types
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from labsupport.observe.child import Tell, clock, fork_server, reports
from labsupport.observe.child.main import prepare, read_request
from labsupport.observe.late_imports import once_imported
from labsupport.observe.rerouting import Router, rerouting

READY = "ready"
GRPC_STEP = "grpc"
MAX_GRPC_STEPS = 20_000  # A child that reports without limit is killed.
# Unless it forks, `multiprocessing` imports the main module again in each of its processes. It finds this one.
MAIN_NAME = "_lab_notebook"
MAIN_SOURCE = f"__import__('importlib').import_module({__name__!r}).load_again(__name__)"


class ServerAddresses(types.SimpleNamespace):
    """What the process gets in place of a service, a node or a proxy."""

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(f"this process knows only the server's addresses, so use .{name} in a cell instead")


def preload() -> None:
    """Import the usual clients, and the modules that load the function, in the fork server."""
    for name in ("nats", "pika", "redis", "cloudpickle", "labsupport.copying.main_module"):
        importlib.import_module(name)


def serve_forks(requests: int) -> None:
    """Run a fork server on the socket with this descriptor, and `main` in each of its children."""
    main(fork_server.serve(socket.socket(fileno=requests), __name__).report_fd)


def main(report: int) -> None:
    """Call the function that standard input carries, and write the reports to the descriptor `report`."""
    gc.enable()
    tell = Tell(os.dup(report))  # The notebook reads the output only while `report` is open.
    request, data = read_request()
    _report_uncaught_exceptions(tell)
    signal.signal(signal.SIGINT, signal.default_int_handler)  # A kernel's child may inherit an ignored SIGINT.
    # Observation lasts through the program's threads and exit handlers, but ends before Python unloads the modules.
    hooks = _until_exit()
    hooks.callback(sys.settrace, None)
    for name in ("stdout", "stderr", "__stdout__", "__stderr__"):
        hooks.callback(setattr, sys, name, getattr(sys, name))
    tracer = prepare(request, tell, __name__)
    pathlib.Path(f"{MAIN_NAME}.pickle").write_bytes(pickle.dumps((data, request.args["routing"])))
    sys.argv = [request.name]
    os.chdir(request.args["folder"])
    module = sys.modules["__main__"] = sys.modules["__mp_main__"] = types.ModuleType("__main__")
    module.__spec__ = importlib.machinery.ModuleSpec(MAIN_NAME, None)
    function, arguments, options = _load(module, data, hooks, **request.args["routing"])
    hooks.enter_context(once_imported("grpc", lambda _: _reporting_grpc(tell)))
    if tracer:
        tracer.start()
    tell(READY)
    value = function(*arguments, **options)
    if inspect.iscoroutine(value):
        import asyncio  # This import is slow, and a plain function does not need it.

        _report_async_sleeps(tell)
        value = asyncio.run(value)
    if value is not None:
        print(repr(value))


def load_again(module_name: str) -> None:
    """Fill the main module of a process that `multiprocessing` has started."""
    module = sys.modules[module_name]
    data, routing = pickle.loads(pathlib.Path(str(module.__file__)).with_suffix(".pickle").read_bytes())
    _load(module, data, _until_exit(), **routing)


def innermost(function: Callable[..., Any]) -> Any:
    """Return the function behind a `partial` and any decorators."""
    return inspect.unwrap(getattr(function, "func", function))


def _load(
    module: types.ModuleType,
    data: bytes,
    hooks: contextlib.ExitStack,
    routes: list[tuple[int, int]],
    schemes: list[str],
) -> tuple[Callable[..., Any], Sequence[Any], dict[str, Any]]:
    """Load a `MainCopy` into `module`, lead new connections through the wiretap, and return the call."""
    function, arguments, options = pickle.loads(data).load(module)
    namespace = getattr(innermost(function), "__globals__", vars(module))
    hooks.enter_context(rerouting(Router(dict(routes)), schemes, namespace))
    return function, arguments, options


def _until_exit() -> contextlib.ExitStack:
    hooks = contextlib.ExitStack()
    atexit.register(hooks.close)
    return hooks


def _report_uncaught_exceptions(tell: Tell) -> None:
    """Send an uncaught exception to the process's card, instead of printing it."""
    pid = os.getpid()

    def report(kind: type[BaseException], error: BaseException, traceback: types.TracebackType | None) -> None:
        if os.getpid() == pid:
            tell.failed(error)
        else:
            sys.__excepthook__(kind, error, traceback)

    def print_unless_stopped(details: sys.UnraisableHookArgs) -> None:
        if details.exc_type is not KeyboardInterrupt:  # `stop` may interrupt Python's wait for the threads.
            sys.__unraisablehook__(details)

    sys.excepthook = report
    sys.unraisablehook = print_unless_stopped


def _report_async_sleeps(tell: Tell) -> None:
    """Report the learner's calls of `asyncio.sleep`, as the clock reports those of `time.sleep`."""
    import asyncio

    original = asyncio.sleep
    allowance = iter(range(clock.MAX_REPORTED_SLEEPS, 0, -1))

    async def sleep(delay: float, result: Any = None) -> Any:
        is_long = isinstance(delay, int | float) and clock.LONG_SLEEP_S <= delay < threading.TIMEOUT_MAX
        if is_long and clock.CLOCK.applies_to(sys._getframe(1)) and next(allowance, 0):
            tell(reports.SLEEP, **reports.Sleep(time.monotonic(), delay, 0.0, True)._asdict())
        return await original(delay, result)

    asyncio.sleep = sleep


@contextlib.contextmanager
def _reporting_grpc(tell: Tell) -> Iterator[None]:
    from labsupport.observe.rpc.aio import reporting_aio
    from labsupport.observe.rpc.client import reporting_clients
    from labsupport.observe.rpc.server import reporting_servers

    allowance = iter(range(MAX_GRPC_STEPS, 0, -1))

    def report(observation: Sequence[object]) -> None:
        if next(allowance, 0):
            tell(GRPC_STEP, fields=list(observation))

    with reporting_servers(report), reporting_clients(report), reporting_aio(report):
        yield
