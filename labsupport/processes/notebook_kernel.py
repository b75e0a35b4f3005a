"""Find the IPython shell in which this process runs, and the notebook cell that it is executing."""

from __future__ import annotations

import sys
from typing import Any

# An output cannot be removed, so this takes the place of one that should not be seen.
HIDDEN = {
    "text/html": '<style>.jp-OutputArea-child:has(i.lab-gone){display:none}</style><i class="lab-gone"></i>',
    "text/plain": "",
}


def ipython_shell() -> Any:
    """Return the current IPython shell, or None. This does not import IPython."""
    ipython = sys.modules.get("IPython")
    return ipython.get_ipython() if ipython is not None else None


def running_cell_id() -> str:
    """Return the ID that an editor such as JupyterLab sent with the running cell.

    Return "" outside a kernel, and under programs such as nbclient that send no ID.
    """
    try:
        return ipython_shell().kernel.get_parent()["metadata"]["cellId"] or ""
    except (AttributeError, KeyError, TypeError):
        return ""


def cells_run() -> list[str]:
    """Return the source of every cell that this kernel has run or is running, in order. It is empty outside IPython."""
    history = getattr(ipython_shell(), "history_manager", None)
    return list(history.input_hist_raw) if history else []


def this_run() -> tuple[str, int]:
    """Return the ID of the running notebook cell and its execution count, or ("", 0) if they are unknown."""
    cell = running_cell_id()
    return (cell, ipython_shell().execution_count) if cell else ("", 0)
