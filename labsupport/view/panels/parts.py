"""Describe and control each kind of part that a panel shows as a box: a process, a server, a proxy or a client."""

from __future__ import annotations

import queue
import threading
import time
from collections.abc import Callable
from typing import Any

from labsupport.errors import LearnerError
from labsupport.observe.traffic import Traffic
from labsupport.processes import user_functions
from labsupport.view.charts.readings import described, name_of
from labsupport.view.panels.system_map import Box

TICK_S = 0.05
LINES = 2


class Part:
    """A box of a panel. It executes its commands in order in its own thread, so a slow restart delays no other box.

    Attributes:
        subject: The object that the box shows.
        actions: The commands that the box offers.
    """

    actions: tuple[str, ...] = ("kill", "pause", "resume", "restart")

    def __init__(self, name: str, subject: Any) -> None:
        self.name = name
        self.subject = subject
        self._is_starting = False
        self._closed = False
        self._work: queue.SimpleQueue[Callable[[], object] | None] = queue.SimpleQueue()
        self.thread = threading.Thread(target=self._serve, name="panel-part", daemon=True)

    @property
    def state(self) -> str:
        return "starting" if self._is_starting else self.subject.state

    @property
    def is_impaired(self) -> bool:
        """Whether this is a server or a proxy with a fault, which can explain the failure of a client."""
        return False

    def box(self) -> Box:
        """Return what the box shows now."""
        raise NotImplementedError

    def submit(self, work: Callable[[], object]) -> None:
        """Queue a function for this part's thread."""
        self._work.put(work)

    def apply(self, action: str) -> None:
        """Kill, pause, resume or restart the subject. A part that has crashed meanwhile can only be restarted."""
        if action not in self.actions:
            raise LearnerError(f"{self.name} is not a process.", do=f"choose a process or a server to {action}")
        if action == "restart" or self.state != "stopped":
            self._is_starting = action == "restart"
            try:
                getattr(self.subject, action)()
            finally:
                self._is_starting = False

    def close(self) -> None:
        """Drop the queued commands, and let the thread end after the current one."""
        self._closed = True
        self._work.put(None)

    def _serve(self) -> None:
        while (work := self._work.get()) and not self._closed:
            work()


class ProcessPart(Part):
    """A process that `spawn` has started."""

    def __init__(self, name: str, subject: Any) -> None:
        super().__init__(name, subject)
        self._known_steps = {step for step in subject._grpc_steps() if step.step != "listen"}

    def new_grpc_steps(self) -> list[Any]:
        """Return the observations of gRPC that the process has reported since the previous call."""
        steps = self.subject._grpc_steps()
        new = [step for step in steps if step not in self._known_steps]
        self._known_steps = set(steps)
        self.subject._forget_past()
        return new

    def box(self) -> Box:
        state = self.state
        ending, lines, error = self.subject._glance(LINES)
        if error and state != "starting":
            kind, colon, message = error[-1].partition(":")
            reason = kind.rpartition(".")[2] + colon + message
            return Box(self.name, state, "process", self.actions, [reason], "crashed", error="\n".join(error))
        return Box(self.name, state, "process", self.actions, lines, ending)


class ServerPart(Part):
    """A node of a service."""

    role = ""

    @property
    def is_impaired(self) -> bool:
        return self.state != "running"

    def box(self) -> Box:
        state = self.state
        node = self.subject
        has_crashed = state == "stopped" and not node._ended_by and node._process.returncode > 0
        lines = [node.what_happened()[0]] if has_crashed else []
        return Box(self.name, state, "server", self.actions, lines, node._ended_by or "exited", role=self.role)


class ProxyPart(Part):
    """A `Proxy`, which plays the network."""

    actions = ()

    @property
    def state(self) -> str:
        return "stopped" if self.subject.closed else "running"

    @property
    def is_impaired(self) -> bool:
        return self.subject.closed or any(rule.silent or rule.latency_ms for rule in self.subject.rules.values())

    def box(self) -> Box:
        lines = [
            f"to the {toward}: {'blocked' if rule.silent else f'{rule.latency_ms / 1000:g} s'}"
            for toward, rule in self.subject.rules.items()
        ]
        return Box(self.name, self.state, "client", self.actions, lines, "closed")


class ClientPart(Part):
    """A function of the notebook, which the panel calls. Its box shows the latest results.

    Attributes:
        rate: A function that returns the number of calls per second.
        is_repeated: Whether the panel keeps calling the function.
    """

    actions: tuple[str, ...] = ()

    def __init__(self, function: Callable[[], Any], traffic: Traffic) -> None:
        super().__init__(name_of(function), function)
        self.rate: Callable[[], float] = lambda: 0.0
        self.is_repeated = False
        self._failure: type[Exception] | None = None  # This is the class of the latest call's exception.
        self._has_worked = False
        self._traffic = traffic
        self._lines: list[str] = []
        self._began: float | None = None

    @property
    def state(self) -> str:
        return "running"

    @property
    def is_in_call(self) -> bool:
        return self._began is not None and self.thread.is_alive()

    def box(self) -> Box:
        began = self._began
        waited_s = time.monotonic() - began if began else 0.0
        role = f"waits {waited_s:.0f} s" if waited_s >= 1 else ""
        return Box(self.name, self.state, "client", self.actions, self._lines, role=role)

    def is_broken(self, has_fault: bool) -> bool:
        """Return whether the latest call has failed, and the system does not explain that.

        It explains an error of a library or of the network, if the function has worked before, or if a server or a
        link `has_fault`. It never explains one of Python's own errors, such as `NameError`.
        """
        failure = self._failure
        if failure is None:
            return False
        is_reported = failure.__module__ != "builtins" or issubclass(failure, OSError | EOFError)
        return not (is_reported and (self._has_worked or has_fault))

    def call(self) -> None:
        """Call the function once, and keep its result or its exception for the box."""
        self._began = time.monotonic()
        try:
            with self._traffic.acting_as(self.name):
                result = user_functions.call(self.subject)
        except Exception as error:
            result = f"✗ {described(error)}"
            self._failure = type(error)
        else:
            self._failure = None
            self._has_worked = True
        self._began = None
        self._lines = [] if result is None else [*self._lines, str(result)][-LINES - 1 :]

    def _serve(self) -> None:
        due = 1.0  # This is the part of the next call that the elapsed time has paid for.
        previous = time.monotonic()
        while not self._closed:
            now = time.monotonic()
            rate = max(0.0, self.rate())
            due = min(due + rate * (now - previous), 1.5)  # A client that has been blocked does not catch up.
            previous = now
            try:
                work = self._work.get(timeout=max(0.0, min(TICK_S, (1 - due) / rate)) if rate else TICK_S)
            except queue.Empty:
                work = self.call if rate and due >= 1 else None
                due -= bool(work)
            if work:
                work()
