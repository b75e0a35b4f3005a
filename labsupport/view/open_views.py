"""Track the views that keep calling a notebook's functions, so that none of them outlives its cell's output."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from labsupport.kernel import hooks
from labsupport.processes.notebook_kernel import ipython_shell, this_run

_open: dict[Any, tuple[str, int]] = {}  # This holds the ID and the execution count of each view's cell.
_if_cell_fails: list[Callable[[], None]] = []


def add(view: Any, if_cell_fails: Callable[[], None] | None = None) -> None:
    """Track a view, and close those that an earlier run of the same cell has left."""
    cell, run = this_run()
    for other, (its_cell, its_run) in _open.copy().items():
        if cell == its_cell and run > its_run:
            other.close()
    _open[view] = (cell, run)
    if cell and if_cell_fails:
        _if_cell_fails.append(if_cell_fails)
        hooks.add(ipython_shell(), hooks.AfterCell.ABANDONED_VIEWS, _after_cell)


def _after_cell(result: Any) -> None:
    while _if_cell_fails:
        abandon = _if_cell_fails.pop()
        if not getattr(result, "success", False):
            abandon()


def discard(view: Any) -> None:
    _open.pop(view, None)


def close_all() -> None:
    """Close the views, the newest first."""
    while _open:
        view, _ = _open.popitem()
        view.close()
