"""Pack a notebook's function with its arguments, and start it in child processes."""

from __future__ import annotations

import contextlib
import dataclasses
import inspect
import os
import pickle
import signal
import sys
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from labsupport.checks.answer import Answer
from labsupport.copying.main_module import MainCopy
from labsupport.errors import LearnerError
from labsupport.observe.child import Child
from labsupport.observe.child.process import SYNC_TIMEOUT_S
from labsupport.observe.child.recording.entries import Detail
from labsupport.observe.wiretap import one_line
from labsupport.observe.wiretap.lenient import running_servers
from labsupport.processes import platforms
from labsupport.services.lifecycle.base import Service
from labsupport.services.lifecycle.node import ServiceNode
from labsupport.services.network.proxy import Proxy
from labsupport.services.thrift import generated_files
from labsupport.workbench import driver
from labsupport.workbench.knobs import Knob, knob_for
from labsupport.workbench.launching import launch_script

ADDRESS_ATTRIBUTES = (
    "url",
    "urls",
    "host",
    "port",
    "name",
    "password",
    "nodes",
    "hosts",
    "options",
    "bootstrap_servers",
    "contact_points",
    "sentinel_addresses",
)
MAX_OUTPUT_BYTES = 500_000
# A process gets this long to close its clients. A Kafka consumer that does not would block its successor in the group.
STOP_TIMEOUT_S = 3.0


class Call:
    """A function with its arguments and the global variables that it uses, as they were when this was created."""

    def __init__(
        self, function: Callable[..., Any], arguments: Sequence[Any], options: Mapping[str, Any], name: str = ""
    ) -> None:
        if inspect.iscoroutine(function):
            function.close()
        if not callable(function):
            raise LearnerError(
                f"{one_line(repr(function))} is not a function.",
                cause="the function was called instead of passed",
                do="pass the function and then its arguments, as in spawn(worker, broker.url)",
            )
        self.function_name = getattr(getattr(function, "func", function), "__name__", "process").strip("<>")
        self.name = one_line(name or self.function_name)
        if name and lacks(function, arguments, "name"):
            options = {**options, "name": name}
        try:
            with contextlib.suppress(ValueError):  # Some built-in functions have no signature.
                inspect.signature(function, follow_wrapped=False).bind(*arguments, **options)
        except TypeError as error:
            raise LearnerError(
                f"{self.name} cannot be called with these arguments: {error}.",
                do="pass the function and then its arguments, as in spawn(worker, broker.url)",
            ) from None
        advice = "open the connection inside the function, from the server's url"
        space = getattr(driver.innermost(function), "__globals__", {})
        if space.get("__name__") != "__main__":
            space = vars(sys.modules["__main__"])
        copy = MainCopy.of(self.name, (function, arguments, options), space, do=advice, substitute=_stand_in)
        files = {**generated_files, f"{driver.MAIN_NAME}.py": driver.MAIN_SOURCE}
        self.answer = Answer([], "pickle", pickle.dumps(copy), self.name, files=files, launch=launch_script)
        self.answer.detail = Detail.LINES

    def start(self, routes: Mapping[int, int]) -> CallLife:
        """Start a process whose connections follow `routes`."""
        schemes = sorted({server.scheme for server in running_servers().values()})
        routing = {"routes": list(routes.items()), "schemes": schemes}
        child = self.answer.start(driver.main, folder=os.getcwd(), routing=routing)
        child.name = self.name
        child._max_output_bytes = MAX_OUTPUT_BYTES
        return CallLife(child)


@dataclasses.dataclass
class CallLife:
    """One process of a `Call`. See `sweep.waiting.Life`."""

    child: Child
    is_stopped: bool = False

    @property
    def pids(self) -> list[int]:
        return [process.pid for process in platforms.with_descendants(self.child.pid)] if self.child.running else []

    @property
    def group(self) -> int:
        return self.child.pid

    @property
    def error(self) -> str:
        child = self.child
        if self.is_stopped:
            return ""
        if not child.running:
            child.wait(SYNC_TIMEOUT_S)  # Another thread may still be reading its last reports.
        if child.failure:  # Its other threads may keep the process running.
            return "\n".join(child.failure.lines)
        if child.running or not child.broke_down:
            return ""
        return "\n".join([*child.printed.splitlines()[-1:], f"exit status {child.exit_status}"])

    @property
    def children(self) -> list[Child]:
        return [self.child]

    def kill(self) -> None:
        self.child.kill()

    def stop(self) -> None:
        try:
            if self.child.running:
                self.is_stopped = True
                with contextlib.suppress(ProcessLookupError):
                    os.kill(self.child.pid, signal.SIGINT)
                    os.kill(self.child.pid, signal.SIGCONT)
                self.child.wait(STOP_TIMEOUT_S)
        finally:
            self.child.close()


def lacks(function: Callable[..., Any], arguments: Sequence[Any], parameter: str) -> bool:
    """Return whether a function has this parameter, and gets no other value for it."""
    try:
        inspect.signature(function, follow_wrapped=False).bind_partial(*arguments, **{parameter: ""})
        bound = inspect.signature(function).bind_partial(*arguments, **{parameter: ""})
    except (TypeError, ValueError):
        return False
    return bound.arguments.get(parameter) == "" and parameter not in getattr(function, "keywords", ())


def _stand_in(value: object) -> driver.ServerAddresses | Knob | None:
    if not isinstance(value, Service | ServiceNode | Proxy):
        return knob_for(value)
    return driver.ServerAddresses(**{name: getattr(value, name) for name in ADDRESS_ATTRIBUTES if hasattr(value, name)})
