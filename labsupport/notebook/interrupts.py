"""Tell the reader that VS Code's Interrupt can end the notebook's servers and processes, and how to start them again.

Jupyter interrupts the kernel's process group, which the course's children have left. VS Code sends SIGINT to every
descendant of the kernel. Some of them survive it, and a paused one ends only later, so the note names none.
"""

from __future__ import annotations

import signal
import sys
import threading
from types import FrameType
from typing import Any

from labsupport.kernel import hooks
from labsupport.processes.notebook_kernel import running_cell_id

CAUSE = "Note: in VS Code, Interrupt can also end this notebook's servers and processes."
SERVERS = """If a server has ended, or ends after you resume it, run this in a new cell:
    from labsupport import running_services
    for each in running_services():
        each.recover()"""
PROCESSES = "If a process has ended, rerun the cell that spawned it."


def install(shell: Any) -> None:
    """Make an IPython kernel print the note below a cell from VS Code, even if the cell catches the interrupt."""
    was_interrupted = False

    def watch(*_: object) -> None:
        handler = signal.getsignal(signal.SIGINT)
        is_main = threading.current_thread() is threading.main_thread()
        if not (running_cell_id().startswith("vscode-notebook-cell:") and is_main and callable(handler)):
            return

        def on_signal(number: int, frame: FrameType | None) -> None:
            nonlocal was_interrupted
            was_interrupted = True
            handler(number, frame)

        signal.signal(signal.SIGINT, on_signal)  # ipykernel restores its own handler after the cell.

    def report(_: object) -> None:
        nonlocal was_interrupted
        if was_interrupted and (remedies := _remedies()):
            print(CAUSE, *remedies, sep="\n", file=sys.stderr, flush=True)
        was_interrupted = False

    hooks.add(shell, hooks.BeforeCell.EDITOR_INTERRUPT, watch)
    hooks.add(shell, hooks.AfterCell.EDITOR_INTERRUPT, report)
    watch()  # The cell that imports the course may start servers too.


def _remedies() -> list[str]:
    """Return a remedy for the notebook's servers and one for its processes, if it has any."""
    services = sys.modules.get("labsupport.services.lifecycle.base")
    processes = sys.modules.get("labsupport.workbench.process")
    remedies = []
    if services and services.running_services():
        remedies.append(SERVERS)
    if processes and processes.spawned():
        remedies.append(PROCESSES)
    return remedies
