"""Display the scripts that accompany a widget, which cannot carry one itself."""

from __future__ import annotations

from typing import Any

from labsupport.kernel import hooks
from labsupport.processes.notebook_kernel import HIDDEN, ipython_shell
from labsupport.processes.widget_callbacks import EXPORTED_CLASS
from labsupport.view.player import sources


def display_script(path: str) -> None:
    """Add a hidden output with the script at `path` to the running cell. Do nothing outside a kernel."""
    if hasattr(ipython_shell(), "kernel"):
        from IPython.display import display

        script = f"<script data-for-widget>{sources(path)}</script>"
        display(HIDDEN | {"text/html": HIDDEN["text/html"] + script}, raw=True)


def exportable(widget: Any) -> Any:
    """Return `widget`, and arrange for an HTML export of the notebook to show its last state without a network."""
    if hasattr(shell := ipython_shell(), "kernel"):
        hooks.add(shell, hooks.AfterCell.EXPORT_SCRIPT, _display_export_script)
    return widget.add_class(EXPORTED_CLASS)


def _display_export_script(cell_result: object) -> None:
    hooks.remove(ipython_shell(), hooks.AfterCell.EXPORT_SCRIPT, _display_export_script)
    display_script("exported.js")
