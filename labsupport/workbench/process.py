"""Run a notebook's function as a background process, and show its output under the cell."""

from __future__ import annotations

import contextlib
import contextvars
import re
import signal
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from labsupport.errors import LearnerError
from labsupport.node.text import masked
from labsupport.observe.child import Child
from labsupport.observe.idleness import POLL_INTERVAL_S, IdleTimer
from labsupport.observe.kernel_tap import kernel_tap
from labsupport.observe.wiretap.lenient import running_servers
from labsupport.processes import widget_callbacks
from labsupport.processes.notebook_kernel import HIDDEN, ipython_shell
from labsupport.view.panels import system_target
from labsupport.view.process_card import CardInWidget, ProcessCard
from labsupport.workbench import driver
from labsupport.workbench.call import Call

Value = TypeVar("Value")
TIMEOUT_S = 60.0
REFRESH_INTERVAL_S = 0.25
# A new process has connected and subscribed once it has been asleep for this long. A busy one gets `MAX_HEAD_START_S`.
SETTLED_S = 0.1
MAX_HEAD_START_S = 0.5
LINE_TIMEOUT_S = 3.0  # After a match, `expect` waits this long for the rest of its line.
# A process in a panel may run for hours, so it keeps little of its past.
PANEL_TAPE_BYTES = 50_000
PANEL_GRPC_STEPS = 50

_processes: dict[str, Process] = {}
start_observers: list[Callable[[Process], None]] = []


def spawn(function: Callable[..., Any], /, *arguments: Any, name: str = "", **options: Any) -> Process:
    """Run a function, plain or `async`, as a real process in the background, and show its output under the cell.

    The process gets a copy of the function, its arguments and the global variables that it uses, so it must open its
    own connections. It ends as a script does, once the function and its threads have finished, or with the kernel.
    It has its own hash seed, and the notebook's classes, functions and `logging` settings, so `pickle` and
    `multiprocessing` work as usual. A widget is not copied: its `value` follows the knob in the notebook.

    It reaches the servers through a proxy in the kernel, so do not measure latency in it. Its connection to a stopped
    server is accepted and then reset, instead of being refused.

    Args:
        function: The function to call.
        arguments, options: Its arguments.
        name: The name of the process, by default the function's. An earlier process with this name is stopped as with
            Ctrl-C, so a cell that runs again replaces its process. Give each of several workers its own name.
            If the function has a parameter `name` that gets no other argument, it receives this one.

    >>> from labsupport import spawn
    >>> process = spawn(print, "Hello from another process")
    >>> process.wait()
    0
    >>> print(process.output, end="")
    Hello from another process
    """
    call = Call(function, arguments, options, name)
    if earlier := _processes.get(call.name):
        earlier._stop("replaced by a new process with the same name")
    return Process(call)


def spawned() -> list[Process]:
    """Return the processes that have not been replaced."""
    return list(_processes.values())


def stop_processes() -> None:
    """Kill all processes, and remove their files."""
    while _processes:
        _, process = _processes.popitem()
        process._discard()
        process._refresh()


class Process:
    """A process that `spawn` has started.

    A method that waits raises `LearnerError` after `timeout_s`.

    Attributes:
        name: Its name.
    """

    def __init__(self, call: Call) -> None:
        self.name = call.name
        self._call = call
        self._lock = threading.Lock()
        self._earlier_output = ""
        self._display: Any = None
        self._shown: ProcessCard | None = None
        self._shown_in: int | None = None  # This is the execution count of the cell that last displayed the card.
        self._is_in_panel = False  # Whether a box has replaced the card.
        self._start()

    @property
    def pid(self) -> int:
        """The operating system's ID of the process."""
        return self._life.child.pid

    @property
    def running(self) -> bool:
        """Whether the process has not exited."""
        return self._life.child.running

    @property
    def state(self) -> str:
        """The process's state: "running", "paused" or "stopped"."""
        if not self.running:
            return "stopped"
        return "paused" if self._is_paused else "running"

    @property
    def output(self) -> str:
        """What the process has printed, also before its restarts. The middle of a very long output is left out."""
        return self._earlier_output + self._life.child.printed

    @property
    def last_line(self) -> str:
        """The latest line that the process has printed since it last started, or ""."""
        return self._life.child.printed.rstrip().rpartition("\n")[2]

    def expect(self, pattern: str | re.Pattern[str], timeout_s: float = TIMEOUT_S) -> re.Match[str]:
        """Wait for output that matches a regular expression, after the previous match and the last restart."""

        def search() -> re.Match[str] | None:
            output = self._life.child.printed
            # The middle of a long output is dropped, so the previous match may have moved.
            start = len(self._consumed) if output.startswith(self._consumed) else len(output) // 2
            return re.compile(pattern).search(output, start)

        match = self._until(search, f"print {pattern!r}", timeout_s)
        self._consumed: str = match.string[: match.end()]
        # `print` writes each argument separately, so a kill right after the match could cut the line short.
        with contextlib.suppress(LearnerError):
            self._until(lambda: "\n" in self._life.child.printed[match.end() - 1 :], "end its line", LINE_TIMEOUT_S)
        return match

    def wait(self, timeout_s: float = TIMEOUT_S) -> int:
        """Wait until the process has exited, and return its status, which is -N after signal N."""
        self._until(lambda: self._life.child.wait(0), "exit", timeout_s)
        return self._life.child.exit_status or 0

    def terminate(self, timeout_s: float = TIMEOUT_S) -> int:
        """Request a graceful shutdown with SIGTERM, and return the result of `wait`."""
        if self.running:
            self._life.child.terminate()
            self.resume()
        return self.wait(timeout_s)

    def stop(self) -> None:
        """End a process that is no longer needed, as with Ctrl-C."""
        self._stop("stopped")
        self._refresh()

    def kill(self) -> None:
        """Crash the process with SIGKILL, so that none of its code runs any more."""
        self._life.kill()
        self._refresh()

    def pause(self) -> None:
        """Suspend the process with SIGSTOP. Its connections stay open."""
        if self.running:
            self._life.child.pause()
            self._is_paused = True
            self._refresh()

    def resume(self) -> None:
        """Continue a paused process."""
        if self._is_paused:
            self._life.child.resume()
            self._is_paused = False
            self._refresh()

    def restart(self) -> None:
        """Kill the process if it is running, and start the same code again. To run edited code, call `spawn`."""
        if _processes.get(self.name, self) is not self:
            raise LearnerError(
                f"This process has been replaced by a new {self.name}.",
                do="use the process that the latest spawn returned, or give each process its own name=",
            )
        self._life.child.close()
        self._start(self.output)

    def __repr__(self) -> str:
        return self._card().text()

    def _ipython_display_(self) -> None:
        from IPython.display import display

        shell = ipython_shell()
        if widget_callbacks.is_running():
            self._display = CardInWidget(self._card())
        elif self._shown_in != shell.execution_count:  # A cell that ends with `spawn` shows the card only once.
            self._shown_in = shell.execution_count
            self._display = display(self._card(), display_id=self._display.display_id if self._display else True)

    def _start(self, earlier_output: str = "") -> None:
        routes = kernel_tap().routes(self.name, running_servers().values())
        with self._lock:
            self._life = self._call.start(routes)
            self._earlier_output = earlier_output
            self._consumed = ""
            self._ending = ""
            self._is_paused = False
        _processes[self.name] = self
        for observer in start_observers:
            observer(self)
        child = self._life.child
        if not self._display and system_target.offer(self):
            self._is_in_panel = True
        if hasattr(ipython_shell(), "kernel"):
            if not (self._display or self._is_in_panel):
                self._ipython_display_()
            # With the cell's context, the updates belong to this cell, whichever one is running by then.
            threading.Thread(target=contextvars.copy_context().run, args=(self._follow, child), daemon=True).start()
        self._until(lambda: child.heard(driver.READY) or child.wait(0), "start", 4 * TIMEOUT_S)
        timer = IdleTimer([])
        deadline_s = child.usable_s + MAX_HEAD_START_S
        while child.running and timer.idle_s < SETTLED_S and child.usable_s < deadline_s:
            timer.wait([child.pid])
        self._refresh()

    def _stop(self, ending: str) -> None:
        """End the process, and leave its card to `_follow`. nbclient fails if a repeated cell updates its old card."""
        if self.running:
            self._ending = ending
        self._life.stop()

    def _discard(self) -> None:
        """Kill the process, and remove its files."""
        if self.running:
            self._ending = "stopped"  # Its card must not look like that of an experiment's crash.
        self._life.child.close()

    def _until(self, find: Callable[[], Value | None], action: str, timeout_s: float) -> Value:
        deadline = time.monotonic() + timeout_s
        try:
            while True:
                has_ended = self._life.child.wait(0)
                if found := find():
                    return found
                if has_ended or time.monotonic() > deadline:
                    limit = "before it ended" if has_ended else f"within {timeout_s:g} s"
                    raise LearnerError(
                        f"{self.name} did not {action} {limit}.\n{self!r}",
                        do="read its output, correct the function and run its cell again",
                    )
                self._life.child.wait(POLL_INTERVAL_S)
        finally:
            self._refresh()

    def _follow(self, child: Child) -> None:
        while not child.wait(REFRESH_INTERVAL_S):
            self._refresh(only_if_changed=True)
        self._refresh(only_if_changed=True)

    def _refresh(self, only_if_changed: bool = False) -> None:
        """Send the card. A cell's call sends it again, because nbclient drops the updates of a cell that has ended."""
        with self._lock:
            if self._display and ((card := self._card()) != self._shown or not only_if_changed):
                self._shown = card
                self._display.update(card)

    # A panel uses the next four methods for the process's box.

    def _hide_card(self) -> None:
        """Remove the card, if the running cell has displayed it."""
        with self._lock:
            if self._display and self._shown_in == ipython_shell().execution_count:
                self._display.update(HIDDEN, raw=True)
                self._display = None
                self._is_in_panel = True

    def _glance(self, count: int) -> tuple[str, list[str], Sequence[str]]:
        """Return a word for how the process has ended, its last `count` lines since it started, and its traceback."""
        child = self._life.child
        failure = None if self._life.is_stopped else child.failure
        exited = f"exit {child.exit_status}" if child.exit_status else "finished"
        lines = child.printed.rstrip().rsplit("\n", count)[-count:]
        ending = self._ending or ("killed" if child._killed else exited)
        return ending, list(filter(None, lines)), list(map(masked, failure.lines)) if failure else ()

    def _grpc_steps(self) -> list[Any]:
        """Return the observations of gRPC that the process has reported."""
        if not (reports := self._life.child.heard(driver.GRPC_STEP)):
            return []
        from labsupport.observe.rpc.observations import Observation  # This imports protobuf, which is slow.

        return [Observation(*report["fields"]) for report in reports]

    def _forget_past(self) -> None:
        """Drop the older part of what the process has recorded, except for the ports on which it listens."""
        if start_observers:  # A cell is being watched, and its diagram needs the whole record.
            return
        child = self._life.child
        if child.tape:
            child.tape.kept_bytes = PANEL_TAPE_BYTES
        with child._updated:
            for report in child.heard(driver.GRPC_STEP)[:-PANEL_GRPC_STEPS]:
                if "listen" not in report["fields"]:
                    child.told.remove(report)

    def _card(self) -> ProcessCard:
        child = self._life.child
        failure = None if self._life.is_stopped else child.failure
        status = child.exit_status
        if status is None:
            state = "paused" if self._is_paused else "running"
        elif -status in tuple(signal.Signals):
            state = f"ended by {signal.Signals(-status).name}"
        else:
            state = f"exited with status {status}" if status else "finished"
        error = masked("\n".join(failure.lines)) if failure else ""
        return ProcessCard(self.name, "raised an exception" if failure else self._ending or state, self.output, error)
