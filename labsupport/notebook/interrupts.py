"""Tell the reader which servers and processes VS Code's Interrupt has ended, and how to start them again.

Jupyter interrupts the kernel's process group, which the course's children have left. VS Code sends SIGINT to every
descendant of the kernel. Some of them survive it, so the note names only those that are seen to end.
"""

from __future__ import annotations

import signal
import sys
import threading
import time
from collections.abc import Mapping
from types import FrameType
from typing import Any

from labsupport.kernel import hooks
from labsupport.processes.notebook_kernel import running_cell_id

EXIT_WAIT_S = 2.0  # A server that takes longer to shut down is reported after a later cell.
POLL_INTERVAL_S = 0.05
CAUSE = "Note: in VS Code, Interrupt also reaches this notebook's servers and processes."


def install(shell: Any) -> None:
    """Make an IPython kernel print the note below a cell from VS Code, even if the cell catches the interrupt."""
    watch = _Watch(shell.user_global_ns)
    hooks.add(shell, hooks.BeforeCell.EDITOR_INTERRUPT, watch.begin)
    hooks.add(shell, hooks.AfterCell.EDITOR_INTERRUPT, watch.report)
    watch.begin()  # The cell that imports the course may start servers too.


class _Watch:
    """The record of what an interrupt has reached in one kernel."""

    def __init__(self, names: Mapping[str, object]) -> None:
        self._names = names
        self._handler: Any = None
        self._is_interrupted = False
        self._ended_earlier: list[Any] = []
        # These map each node and each spawned process to the child that received the signal, which a restart replaces.
        self._nodes: dict[Any, Any] = {}
        self._processes: dict[Any, Any] = {}

    def begin(self, *_: object) -> None:
        handler = signal.getsignal(signal.SIGINT)
        is_main = threading.current_thread() is threading.main_thread()
        is_from_vs_code = running_cell_id().startswith("vscode-notebook-cell:")
        if not (is_from_vs_code and is_main and callable(handler)) or handler == self._on_signal:
            return
        self._ended_earlier = [node._process for node in _nodes() if node.state == "stopped"]
        self._ended_earlier += [process._life.child for process in _spawned() if not process.running]
        self._handler = handler
        signal.signal(signal.SIGINT, self._on_signal)

    def _on_signal(self, number: int, frame: FrameType | None) -> None:
        # The interrupted code may hold any lock, so this takes none.
        self._is_interrupted = True
        for process in _spawned():
            child = process._life.child
            # VS Code signals the kernel last, so a process may have ended already.
            if not child._ended.is_set() or getattr(child.failure, "kind", "") == "KeyboardInterrupt":
                self._processes[process] = child
        self._handler(number, frame)

    def report(self, _: object) -> None:
        if signal.getsignal(signal.SIGINT) == self._on_signal:
            signal.signal(signal.SIGINT, self._handler)
        was_interrupted, self._is_interrupted = self._is_interrupted, False
        if was_interrupted:
            self._nodes |= {node: node._process for node in _nodes() if node._process not in self._ended_earlier}
        # Leave out whatever the notebook itself has ended or restarted since.
        self._nodes = {
            node: child
            for node, child in self._nodes.items()
            if node._process is child and not node._ended_by and node in _nodes()
        }
        processes = [
            process
            for process, child in self._processes.items()
            if process._life.child is child and child not in self._ended_earlier
            if not (process._ending or child._killed)
        ]
        self._processes = {}
        reached = [*self._nodes, *processes]
        deadline = time.monotonic() + EXIT_WAIT_S
        while was_interrupted and time.monotonic() < deadline and any(each.state == "running" for each in reached):
            time.sleep(POLL_INTERVAL_S)
        ended = [each for each in reached if each.state == "stopped"]
        lines = [f"These have ended: {', '.join(map(_name, ended))}."] if ended else []
        for service in dict.fromkeys(node.service for node in ended if node in self._nodes):
            lines.append(f"To start {service.title} again, run `{self._expression(service)}.recover()`.")
        if any(each in processes for each in ended):
            lines.append("To start a process again, rerun the cell that spawned it.")
        if was_interrupted and (paused := [_name(each) for each in reached if each.state == "paused"]):
            lines.append(f"These are paused, and may end when they resume: {', '.join(paused)}.")
        self._nodes = {node: child for node, child in self._nodes.items() if node not in ended}
        if lines:
            print(CAUSE, *lines, sep="\n", file=sys.stderr, flush=True)

    def _expression(self, service: object) -> str:
        """Return code by which the reader reaches a service."""
        for name, value in list(self._names.items()):
            if value is service and not name.startswith("_"):
                return name
        return f"import labsupport; labsupport.running_services()[{_services().index(service)}]"


def _services() -> list[Any]:
    module = sys.modules.get("labsupport.services.lifecycle.base")
    return module.running_services() if module else []


def _nodes() -> list[Any]:
    """Return the nodes that this kernel has started, which excludes those of external servers."""
    return [node for service in _services() for node in service._everybody() if node._process is not None]


def _spawned() -> list[Any]:
    # The signal may arrive while the module is being imported.
    return getattr(sys.modules.get("labsupport.workbench.process"), "spawned", list)()


def _name(part: Any) -> str:
    """Return the name that the pictures use for a node or a process."""
    service = getattr(part, "service", None)
    return service.title if service and service._nodes == [part] else part.name
