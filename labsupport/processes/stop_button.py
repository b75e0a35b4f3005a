"""Make a notebook's stop button end a cell that uses top-level ``await``.

The button sends SIGINT. While such a cell runs, ipykernel handles the signal by queueing a callback that cancels the
cell's task. That fails in three ways:

1. It queues the callback with `call_soon`, which does not wake the event loop. Python resumes the interrupted `select`,
   so the cell runs on until an unrelated timer or message arrives.
2. It cancels only once. A cell that catches the cancellation, or waits in a ``finally`` block, ignores further presses.
3. Cancellation cannot end code that blocks the event loop, such as `time.sleep`, or a loop around a call that discards
   the cancellation, such as nats-py's `publish`.

This module replaces that handler for the duration of each such cell, and ipykernel restores its usual one afterwards.
Each press wakes the loop and cancels the cell, which stops it at an ``await``, where a client's state is consistent. If
the cell's code is still running after `GRACE_S`, it is interrupted like a cell without ``await``.
"""

from __future__ import annotations

import _thread
import asyncio
import signal
import sys
import threading
import time
from types import FrameType
from typing import Any

from labsupport.kernel import hooks

GRACE_S = 0.5  # The time that a cell gets to end by cancellation.
PROBES = 20
PROBE_INTERVAL_S = 0.25
PROBE_SIGNAL = signal.SIGURG  # This signal is ignored by default, so one that arrives after the cell does no harm.


def install(shell: Any) -> None:
    """Handle the stop button in the running cell of an IPython kernel, and in all later ones."""

    def take_over(*_: object) -> None:
        # In a cell without `await`, the handler is Python's own. A handler that the user has set also stays.
        is_ipykernels = getattr(signal.getsignal(signal.SIGINT), "__module__", None) == "ipykernel.ipkernel"
        if not is_ipykernels or threading.current_thread() is not threading.main_thread():
            return
        if cell := asyncio.current_task():
            signal.signal(signal.SIGINT, _StopHandler(cell, shell.user_global_ns))

    hooks.add(shell, hooks.BeforeCell.STOP_BUTTON, take_over)
    take_over()


class _StopHandler:
    """The SIGINT handler for one run of a cell.

    Args:
        cell: The task that runs the cell.
        namespace: The notebook's global variables, by which its stack frames are recognized.
    """

    def __init__(self, cell: asyncio.Task, namespace: dict[str, Any]) -> None:
        self._cell = cell
        self._namespace = namespace
        self._presses = 0
        self._is_cancel_queued = False
        self._is_stopping = False

    def __call__(self, number: int, frame: FrameType | None) -> None:
        self._presses += 1
        self._is_stopping = True
        self._is_cancel_queued = True
        self._cell.get_loop().call_soon_threadsafe(self._cancel)
        if self._presses == 1:
            previous = signal.signal(PROBE_SIGNAL, self._on_probe) or signal.SIG_DFL
            self._cell.add_done_callback(lambda _: self._restore(previous))
        # `threading.Thread` could deadlock here, because it takes locks that the interrupted code may hold.
        _thread.start_new_thread(self._probe, (threading.get_ident(),))

    def _cancel(self) -> None:
        if self._is_cancel_queued:
            self._is_cancel_queued = False
            self._cell.cancel()

    def _probe(self, main_thread: int) -> None:
        """Signal the main thread repeatedly if the cancellation has not ended the cell. This runs in its own thread."""
        time.sleep(GRACE_S)
        for _ in range(PROBES):
            if self._cell.done() or not self._is_stopping:
                return
            signal.pthread_kill(main_thread, PROBE_SIGNAL)
            time.sleep(PROBE_INTERVAL_S)

    def _on_probe(self, number: int, frame: FrameType | None) -> None:
        """Interrupt the notebook's code now if it is running, and otherwise at its next call."""
        while frame is not None and frame.f_globals is not self._namespace:
            frame = frame.f_back
        if frame is not None:
            self._interrupt()
        elif sys.getprofile() is None:
            sys.setprofile(self._on_call)

    def _on_call(self, frame: FrameType, event: str, _: object) -> None:
        # Resuming a coroutine is a "call" too, but an exception there could again be caught by the library.
        is_new_call = event == "call" and frame.f_lineno == frame.f_code.co_firstlineno
        if is_new_call and frame.f_back is not None and frame.f_back.f_globals is self._namespace:
            self._interrupt()

    def _restore(self, probe_handler: Any) -> None:
        signal.signal(PROBE_SIGNAL, probe_handler)
        if sys.getprofile() == self._on_call:
            sys.setprofile(None)

    def _interrupt(self) -> None:
        """Raise an exception in the notebook's code. The first press spares code that is handling the cancellation."""
        if not self._is_stopping or self._cell.done() or (self._presses == 1 and _is_handling_cancellation()):
            return
        task = asyncio.current_task(self._cell.get_loop())
        if task is self._cell:
            self._is_stopping = False
            self._is_cancel_queued = False  # The cancellation would otherwise interrupt the cell's cleanup.
            raise KeyboardInterrupt
        was_cancelled = getattr(task, "cancelling", lambda: 0)() > 0  # Python 3.10 does not record this.
        if self._is_cancel_queued or was_cancelled:
            # In any other task or callback, KeyboardInterrupt would end the event loop, and the kernel with it.
            raise asyncio.CancelledError


def _is_handling_cancellation() -> bool:
    """Return whether the running code handles a cancellation, or another error that occurred while it did."""
    error = sys.exc_info()[1]
    while error is not None and not isinstance(error, asyncio.CancelledError):
        error = error.__context__
    return error is not None
