"""Let the controls of a real system's panel work while a cell blocks the kernel's main thread.

JupyterLab sends a widget's messages to a subshell, which is another thread. ipykernel 7.4 redirects them to the main
thread, where they would wait for the cell. This module undoes that while a cell blocks, through a private name of
the widget's comm. Without that name or without subshells, a click waits, and live.js says so.
"""

from __future__ import annotations

import weakref
from collections.abc import Iterator
from typing import Any

from labsupport.kernel import hooks
from labsupport.processes import widget_callbacks
from labsupport.processes.notebook_kernel import ipython_shell

_views: weakref.WeakSet[Any] = weakref.WeakSet()


def keep_responsive(view: Any) -> None:
    """Handle a thread-safe view's clicks during a cell."""
    shell = ipython_shell()
    if hasattr(getattr(getattr(shell, "kernel", None), "io_loop", None), "asyncio_loop"):
        _views.add(view)
        for widget in _within(view):
            _reroute(widget, shell)
        hooks.shield_cells(shell)
        hooks.add(shell, hooks.BeforeCell.PANEL_CONTROLS, follow_layouts)


def follow_layouts(cell: object = None) -> None:
    """Treat the widgets that share a layout with a responsive view like that view."""
    for layout in widget_callbacks._widgets().copy().values():
        if any(widget in _views for widget in _within(layout)):
            for widget in _within(layout):
                _reroute(widget, ipython_shell())


def _within(widget: Any) -> Iterator[Any]:
    yield widget
    for child in widget.children if widget.has_trait("children") else ():
        if hasattr(child, "comm"):
            yield from _within(child)


def _reroute(widget: Any, shell: Any) -> None:
    is_view = widget in _views

    def subshell_for(data: object, requested: str | None) -> str | None:
        # A cell that awaits leaves the main loop free, and its callbacks may rely on running there.
        # Outside a cell, the knobs' callbacks run in order. One of them may be waiting for a click on the view.
        return requested if hooks.is_blocked(shell) and (is_view or hooks.is_in_cell(shell)) else None

    if hasattr(widget.comm, "_reply_subshell_for"):
        widget.comm._reply_subshell_for = subshell_for
