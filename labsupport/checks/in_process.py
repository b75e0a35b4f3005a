"""Run a learner's answer inside the check's own process, for the browser edition, which cannot start processes.

The checks are the same as on a computer. `InProcessAnswer` has the interface of `Answer`, and its children have the
parts of the interface of `Child` that a check without servers uses. Each child loads its own copy of the answer, with
its own `hash` function, just as a child process does.

Nothing protects the check from the answer here, so this is for practice and never for marks. A case that needs truly
separate processes ends with the outcome *unknown*.
"""

from __future__ import annotations

import contextlib
import importlib
import inspect
import io
import json
import pathlib
import pkgutil
import sys
import tempfile
import traceback
from collections.abc import Callable, Iterator, Sequence
from types import FrameType, SimpleNamespace
from typing import Any, NoReturn

from labsupport.checks.answer import Answer
from labsupport.checks.node_judge import HANDLER_S, LOAD_TIMEOUT_S, BaseSession, Perform
from labsupport.checks.run import Decided
from labsupport.node.messages import KNOWN
from labsupport.node.verdict import Outcome
from labsupport.observe.child import node_protocol as protocol
from labsupport.observe.child import reports
from labsupport.observe.child.failures import MAX_OUTPUT_BYTES, ChildEnded, Failure, Gone, Stuck
from labsupport.observe.child.main import load, unload_files, write_files
from labsupport.observe.child.nodes import NodeServer, side_effects_forbidden
from labsupport.observe.child.reporting import Tell, learner_frames
from labsupport.processes import pyodide
from labsupport.sim import watchdog

NEEDS_PROCESSES = (
    "not checked: two runs with the same seed differed, so your nodes may share state outside of messages; the test "
    "for that needs separate processes, so run this check on your computer"
)


class InProcessAnswer(Answer):
    """An answer whose children run in this process, one after another."""

    in_process = True

    @classmethod
    def like(cls, answer: Answer) -> InProcessAnswer:
        """Return an in-process answer with the same code as `answer`."""
        return cls(answer.takes, answer.kind, answer.data, answer.name, files=answer.files, apart=_refuse_processes)

    def start(
        self, driver: Callable[..., Any] | str, *, path: Sequence[str] = (), fds: Sequence[int] = (), **args: Any
    ) -> Any:
        """Return an `InProcessChild` that calls the driver when the check first waits for it."""
        function = pkgutil.resolve_name(driver) if isinstance(driver, str) else driver
        child: Any = InProcessChild(self, function, _through_json(args))
        self.children.append(child)
        return child


class InProcessChild(contextlib.AbstractContextManager["InProcessChild"]):
    """A private copy of the learner's code, which stands in for a child process. See `Child` for its attributes."""

    running = False
    has_started = True
    start_failure = ""
    noticed = ()

    def __init__(self, answer: Answer, driver: Callable[..., Any], args: dict[str, Any]) -> None:
        self.failure: Failure | None = None
        self.exit_status: int | None = None
        self.is_endless = False
        self.told: list[dict[str, Any]] = []
        self.tell = _DirectTell(self._handle_report)
        self._answer = answer
        self._number = len(answer.children)
        self._driver = driver
        self._args = args
        self._result: list[Any] = []
        self._output = _BoundedOutput()
        self._messages: dict[str, Any] = {}
        self._cleanup = contextlib.ExitStack()
        self._ticks_left = 0.0

    def result(self, timeout_s: float = 30.0, what: str = "your code to finish") -> Any:
        """Run the driver, and return its result. Raise `ChildEnded` or `Stuck` if it has none."""
        self._run(timeout_s, what)
        if not self._result:
            raise ChildEnded(self, what)
        return self._result[0]

    def expect(self, name: str, timeout_s: float = 30.0, what: str = "") -> dict[str, Any]:
        """Run the driver to its end, then remove and return the first event called `name` that it has reported."""
        what = what or f"the event {name!r}"
        self._run(timeout_s, what)
        event = next((event for event in self.told if event["event"] == name), None)
        if event is None:
            raise ChildEnded(self, what)
        self.told.remove(event)
        return event

    @property
    def printed(self) -> str:
        """Return the start of what the learner's code has printed."""
        return self._output.getvalue()

    @property
    def broke_down(self) -> bool:
        """Return whether the learner's code raised an exception."""
        return self.failure is not None

    def close(self) -> None:
        """Remove the learner's modules and their files."""
        self._cleanup.close()

    def __exit__(self, *_: object) -> None:
        self.close()

    @contextlib.contextmanager
    def active(self) -> Iterator[None]:
        """Within the `with` block, capture printed output, and use a separate registry of message classes.

        A real child process would have its own of both, so the learner's classes must not mix with the check's.
        """
        outer = KNOWN.maps[0], sys.stdout, sys.stderr
        KNOWN.maps[0], sys.stdout, sys.stderr = self._messages, self._output, self._output
        breakpointhook = sys.breakpointhook
        sys.breakpointhook = lambda *_, **__: None
        try:
            yield
        finally:
            KNOWN.maps[0], sys.stdout, sys.stderr = outer
            sys.breakpointhook = breakpointhook

    def call(self, function: Callable[[], Any], timeout_s: float, what: str) -> Any:
        """Call a function that runs the learner's code, and return its result.

        Raises:
            ChildEnded: The function raised an exception.
            Stuck: It ran for `timeout_s` without reporting an event.
        """
        self._timeout_ticks = self._ticks_left = timeout_s / pyodide.TICK_S
        deadline = pyodide.ticking(self._count_down) if pyodide.IN_BROWSER else contextlib.nullcontext()
        try:
            with self.active(), deadline:
                return _interruptible(function)
        except _TimeIsUp as stopped:
            self.is_endless = True
            self.exit_status = 1
            frames = learner_frames(stopped)
            raise Stuck(f"waited {timeout_s:.0f} s for {what}", is_endless=True, frames=frames) from None
        except BaseException as error:  # This includes SystemExit, which must not end the notebook's kernel.
            self.tell.failed(error)
            self.exit_status = 1
            raise ChildEnded(self, what) from None

    def load(self) -> SimpleNamespace:
        """Load a new copy of the answer, and return the learner's objects."""
        answer = self._answer
        self._cleanup.enter_context(_own_modules(answer.files))
        main = sys.modules["__main__"]
        try:
            return load(answer.kind, answer.data, answer.name, answer.takes, self._number)
        finally:
            sys.modules["__main__"] = main

    def _run(self, timeout_s: float, what: str) -> None:
        if self.exit_status is not None:
            return

        def drive() -> None:
            value = self._driver(self.load(), self.tell, **self._args)
            if inspect.iscoroutine(value):
                value.close()
                raise TypeError("an async driver needs a child process")
            self.tell.send(reports.Result(value))

        with contextlib.suppress(ChildEnded):
            self.call(drive, timeout_s, what)
            self.exit_status = 0

    def _count_down(self, frame: FrameType | None) -> None:
        self._ticks_left -= 1
        callers = (caller.f_code for caller, _ in traceback.walk_stack(frame))
        if self._ticks_left < 0 and _interruptible.__code__ in callers:
            raise _TimeIsUp

    def _handle_report(self, report: reports.Report) -> None:
        if isinstance(report, reports.Event):
            self.told.append(report.as_dict())
            self._ticks_left = self._timeout_ticks
        elif isinstance(report, reports.Result):
            self._result.append(report.value)
        elif self.failure is None or report.kind == "NotImplementedError":
            self.failure = Failure.of(*report)


class InProcessSession(BaseSession):
    """A `Session` that calls the host of the learner's nodes directly, instead of through a socket."""

    def __init__(self, answer: Answer) -> None:
        self._child: Any = answer.start(InProcessSession)
        self._perform: Perform = lambda action: None
        self._interruption: BaseException | None = None
        self._cleanup = contextlib.ExitStack()
        self._cleanup.callback(self._child.close)

        def load_nodes() -> dict[str, list[str]]:
            given = self._child.load()
            classes = {name: getattr(given, name) for name in answer.takes}
            self._server = NodeServer(classes, self._child.tell, self._perform_until_saved)
            self._cleanup.enter_context(watchdog.watching(classes.values()))
            return self._server.handlers

        super().__init__(self._call(load_nodes, LOAD_TIMEOUT_S, "your class to be loaded"))

    def __exit__(self, *_: object) -> None:
        self._cleanup.close()

    def ask(self, waiting_for: str, request: protocol.Request) -> list[protocol.Action]:
        """Pass one request to the host of the nodes, and return the actions with which it responds."""

        def respond() -> list[protocol.Action]:
            received = protocol.decode_request(_through_json(protocol.encode(request)))
            with side_effects_forbidden():
                return self._server.respond(received)

        return self._received(self._call(respond, HANDLER_S, waiting_for))

    def deliver(self, waiting_for: str, event: protocol.Event, perform: Perform) -> None:
        """Deliver an event to a node, and call `perform` with each action that the node takes."""
        self._perform = perform
        self._interruption = None
        actions = self.ask(waiting_for, event)
        if self._interruption is not None:
            raise self._interruption
        for action in actions:
            perform(action)

    def _perform_until_saved(self, actions: list[protocol.Action]) -> protocol.SaveFinished:
        """Perform the actions of a handler that is waiting in `ctx.save`, and tell it whether it may continue."""
        try:
            for action in self._received(actions):
                self._perform(action)
        except BaseException as error:  # Usually, the simulator has crashed the node.
            self._interruption = error
            return protocol.SaveFinished(succeeded=False)
        return protocol.SaveFinished(succeeded=True)

    def _received(self, actions: list[protocol.Action]) -> list[protocol.Action]:
        """Return the actions as the judge would receive them from a child process."""
        text = json.dumps(protocol.encode_actions(actions))
        self._count_bytes(len(text))
        return protocol.decode_actions(json.loads(text))

    def _call(self, function: Callable[[], Any], timeout_s: float, what: str) -> Any:
        try:
            return self._child.call(function, timeout_s, what)
        except (ChildEnded, Stuck) as reason:
            raise Gone(reason) from None


class _TimeIsUp(BaseException):
    """Raised inside the learner's code to stop it. ``except Exception`` cannot catch it."""


class _DirectTell(Tell):
    """A `Tell` that passes each report to a function, instead of writing it to a pipe."""

    def __init__(self, receive: Callable[[reports.Report], None]) -> None:
        self._receive = receive

    def send(self, report: reports.Report) -> None:
        self._receive(reports.decode(reports.encode(report)))


class _BoundedOutput(io.StringIO):
    """A stream that keeps only the first `MAX_OUTPUT_BYTES` characters, so that an endless loop cannot fill memory."""

    def write(self, text: str) -> int:
        super().write(text[: MAX_OUTPUT_BYTES - self.tell()])
        return len(text)


def _interruptible(function: Callable[[], Any]) -> Any:
    """Call `function`. A timeout interrupts only the code that runs below this frame, never the cleanup after it."""
    return function()


def _through_json(value: Any) -> Any:
    """Return a value as another process would receive it."""
    return json.loads(json.dumps(value, default=repr))


def _refuse_processes() -> NoReturn:
    raise Gone(Decided(Outcome.UNKNOWN, NEEDS_PROCESSES))


@contextlib.contextmanager
def _own_modules(files: Any) -> Iterator[None]:
    """Within the `with` block, make an import of one of the learner's `files` load a new copy of it."""
    if not files:
        yield
        return
    hidden = unload_files(files)
    with tempfile.TemporaryDirectory() as folder:
        write_files(files, pathlib.Path(folder))
        try:
            yield
        finally:
            sys.path.remove(folder)
            importlib.invalidate_caches()
            unload_files(files)
            sys.modules.update(hidden)
