"""Run the course's hooks before and after each cell, in the order in which this file lists them.

No other module registers with IPython's events. A module adds its function to one of the slots below, so the order does
not depend on which feature a notebook happens to use first. A hook that fails is reported, and the rest still run.
"""

from __future__ import annotations

import enum
import functools
import sys
import threading
import traceback
from collections.abc import Callable
from typing import Any

Hook = Callable[..., None]


class Slot(enum.Enum):
    """A place in the order. Its value completes the sentence "The course could not ..."."""


class BeforeRequest(Slot):
    """These hooks run first, before a cell and before a widget's message. They get no argument."""

    CALLBACK_OUTPUT = "capture the output of a widget's callback"  # processes.widget_callbacks


class BeforeCell(Slot):
    """These hooks get IPython's `ExecutionInfo`, before the cell is parsed."""

    STOP_BUTTON = "prepare the stop button"  # processes.stop_button
    EDITOR_INTERRUPT = "watch for an interrupt"  # notebook.interrupts, which wraps the stop button's handler
    EXPERIMENTS = "end the live experiment"  # view.panels.performance
    PANEL_CONTROLS = "keep the panels' controls working during the cell"  # view.panels.subshell
    GENERATED_MODULES = "read the modules that protoc has generated"  # notebook.stale_protobuf
    BROWSER_FILTER = "prepare the cell for the browser edition"  # browser.kernel


class AfterRequest(Slot):
    """These hooks run after a widget's message, and after a cell but before `AfterCell`. They get no argument."""

    CALLBACK_OUTPUT = "show the output of a widget's callback"  # processes.widget_callbacks


class AfterCell(Slot):
    """These hooks get IPython's `ExecutionResult`, or None. What they display appears in this order."""

    RAN_CELLS = "note how the cell ended"  # notebook.ran_cells
    # Advice belongs directly below the traceback, and must describe the servers before a later hook restores them.
    ERROR_ADVICE = "add advice to the error"  # notebook.error_advice
    EDITOR_INTERRUPT = "explain the interrupt"  # notebook.interrupts
    GENERATED_MODULES = "compare the modules that protoc has generated"  # notebook.stale_protobuf
    CALLBACK_OUTPUT = "make room for the output of the cell's widgets"  # processes.widget_callbacks
    WATCHED_MESSAGES = "draw the cell's messages"  # workbench.watch
    ABANDONED_VIEWS = "close the views of the failed cell"  # view.open_views
    SIMULATIONS = "redraw the live simulation"  # view.panels.performance
    UNSHOWN_RESULTS = "show the result of a check or a hint"  # notebook.shown_once
    FAILING_RUN = "open the failing run"  # notebook.debugger, whose viewer belongs below the verdict
    EXPORT_SCRIPT = "prepare the cell's widgets for an export"  # view.widget_scripts


EVENT_OF: dict[type[Slot], str] = {
    BeforeRequest: "pre_execute",
    BeforeCell: "pre_run_cell",
    AfterRequest: "post_execute",
    AfterCell: "post_run_cell",
}


def add(shell: Any, slot: Slot, hook: Hook) -> None:
    """Make an IPython shell call `hook` in its slot from now on. Adding the same hook again has no effect."""
    hooks = _hooks_of(shell).setdefault(slot, [])
    if hook not in hooks:
        hooks.append(hook)


def remove(shell: Any, slot: Slot, hook: Hook) -> None:
    """Stop calling a hook that `add` has added. A hook may remove itself."""
    _hooks_of(shell)[slot].remove(hook)


def is_in_cell(shell: Any) -> bool:
    """Return whether the shell is running a cell's code. Any thread may ask."""
    return getattr(shell.displayhook, "exec_result", None) is not None


def is_blocked(shell: Any) -> bool:
    """Return whether a cell or a widget's callback occupies the kernel's main thread. Any thread may ask."""
    import asyncio  # A kernel has loaded it, but a check outside one should not have to.

    return asyncio.current_task(shell.kernel.io_loop.asyncio_loop) is not None


def shield_cells(shell: Any) -> None:
    """Keep a widget's message that another thread handles from taking the output of a running cell or callback.

    IPython's events would make matplotlib show and close the cell's unfinished figure, so only the course's hooks run.
    """
    if "trigger" in vars(shell.events):
        return
    trigger = shell.events.trigger

    def shielded(event: str, *arguments: Any, **options: Any) -> None:
        is_request = event in (EVENT_OF[BeforeRequest], EVENT_OF[AfterRequest])
        is_main = threading.current_thread() is threading.main_thread()
        if is_request and not is_main and (is_in_cell(shell) or is_blocked(shell)):
            _run(_hooks_of(shell), BeforeRequest if event == EVENT_OF[BeforeRequest] else AfterRequest)
            return
        trigger(event, *arguments, **options)

    shell.events.trigger = shielded


def _hooks_of(shell: Any) -> dict[Slot, list[Hook]]:
    """Return a shell's hooks. The first call registers with the shell's events."""
    if not hasattr(shell, "_labsupport_hooks"):
        shell._labsupport_hooks = {}
        for slots, event in EVENT_OF.items():
            shell.events.register(event, functools.partial(_run, shell._labsupport_hooks, slots))
    return shell._labsupport_hooks


def _run(hooks: dict[Slot, list[Hook]], slots: type[Slot], *arguments: object) -> None:
    for slot in slots:
        for hook in hooks.get(slot, []).copy():
            try:
                hook(*arguments)
            except KeyboardInterrupt:
                print(f"The course could not {slot.value}, because it was interrupted.", file=sys.stderr, flush=True)
            except BaseException:
                # IPython's own report would replace the cell's error in `sys.last_value`, and so in %debug.
                print(f"The course could not {slot.value}:\n{traceback.format_exc()}", file=sys.stderr, flush=True)
