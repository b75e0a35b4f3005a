"""Call a notebook's function in its child process, as if it were a program of its own."""

from __future__ import annotations

import contextlib
import importlib
import inspect
import os
import signal
import sys
import threading
import time
import types
from collections.abc import Iterator, Sequence
from typing import Any

from labsupport.copying.own_modules import nested_code
from labsupport.observe.child import Tell, clock, reports
from labsupport.observe.rerouting import Router, rerouting

READY = "ready"
GRPC_STEP = "grpc"
MAX_GRPC_STEPS = 20_000  # A child that reports without limit is killed.


class ServerAddresses(types.SimpleNamespace):
    """What the process gets in place of a service, a node or a proxy."""

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(f"this process knows only the server's addresses, so use .{name} in a cell instead")


def preload() -> None:
    """Import the usual clients in the fork server."""
    for name in ("nats", "pika", "redis"):
        importlib.import_module(name)


def run(given: Any, tell: Tell, folder: str, routes: Sequence[tuple[int, int]], schemes: Sequence[str]) -> None:
    """Call the function in the notebook's folder, with its connections leading through the wiretap."""
    function, arguments, options = given.call
    os.chdir(folder)
    signal.signal(signal.SIGINT, signal.default_int_handler)  # A kernel's child may inherit an ignored SIGINT.
    inner = inspect.unwrap(getattr(function, "func", function))
    with contextlib.ExitStack() as stack:
        stack.enter_context(rerouting(Router(dict(routes)), schemes, getattr(inner, "__globals__", {})))
        codes = nested_code(inner.__code__) if inspect.isfunction(inner) else ()
        if "grpc" in sys.modules or any("grpc" in code.co_names for code in codes):
            stack.enter_context(_reporting_grpc(tell))
        tell(READY)
        try:
            value = function(*arguments, **options)
            if inspect.iscoroutine(value):
                import asyncio  # This import is slow, and a plain function does not need it.

                _report_async_sleeps(tell)
                value = asyncio.run(value)
            if value is not None:
                print(repr(value))
            for thread in threading.enumerate():
                is_pooled = thread.name.startswith("ThreadPoolExecutor")  # Such a thread waits for work forever.
                if not (thread.daemon or is_pooled or thread is threading.current_thread()):
                    thread.join()
        except SystemExit as request:
            if not isinstance(request.code, int | None):
                raise
            os._exit(request.code or 0)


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
    from labsupport.observe.rpc.client import reporting_clients
    from labsupport.observe.rpc.server import reporting_servers

    allowance = iter(range(MAX_GRPC_STEPS, 0, -1))

    def report(observation: Sequence[object]) -> None:
        if next(allowance, 0):
            tell(GRPC_STEP, fields=list(observation))

    with reporting_servers(report), reporting_clients(report):
        yield
