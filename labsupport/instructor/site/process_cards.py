"""Make the card of a process show what a reader of the notebook would see at that point of the text.

nbclient drops the updates that a card sends by itself after its cell has ended. Without this module, a recorded card
would be either empty or in its state after `clean_up`.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any

from labsupport.observe.idleness import IdleTimer
from labsupport.workbench.process import Process, spawned

SETTLED_S = 0.3
MAX_SETTLING_S = 5.0  # A process may never be idle.


class ProcessCards:
    """Sends the cards of a recording kernel before each prediction, and before the course discards their processes."""

    def __init__(self, shell: Any) -> None:
        self._shell = shell
        self._asked_in = 0  # This is the execution count of the latest prediction.
        discard = Process._discard
        Process._discard = lambda process: self._discard(process, discard)  # type: ignore[method-assign,assignment]

    def complete(self) -> None:
        """Send each card, once the processes have handled the messages that are on their way."""
        self._asked_in = self._shell.execution_count
        shown = [process for process in spawned() if process._display]
        timer = IdleTimer([])
        deadline = time.monotonic() + MAX_SETTLING_S
        while shown and timer.idle_s < SETTLED_S and time.monotonic() < deadline:
            timer.wait([process.pid for process in shown if process.running])
        for process in shown:
            process._refresh()

    def _discard(self, process: Process, discard: Callable[[Process], None]) -> None:
        """End a process, and leave its card as it was. A card from above a prediction would appear a second time."""
        if (process._shown_in or 0) > self._asked_in:
            process._refresh()
        process._display = None
        discard(process)
