"""Connect the cell filter and the recordings to the IPython shell of the browser edition."""

from __future__ import annotations

import ast
import sys
from typing import Any

from labsupport.browser import recordings
from labsupport.browser.cell_filter import CellFilter, Handling
from labsupport.browser.recordings import Notice, Recordings
from labsupport.kernel import hooks
from labsupport.notebook import error_advice
from labsupport.processes.notebook_kernel import ipython_shell, running_cell_id

NOTICES = {
    Handling.NOT_CHECKED: recordings.NOT_CHECKED,
    Handling.NO_PACKAGES: recordings.NO_PACKAGES,
    Handling.NO_LOAD: recordings.NO_LOAD,
}


class BrowserCells(ast.NodeTransformer):
    """An IPython AST transformer that replaces the cells that need servers with their recordings."""

    def __init__(self, shell: Any, recorded: Recordings) -> None:
        self._recorded = recorded
        self._filter = CellFilter(shell.user_ns, recorded.imports)
        self._source = ""

    def before_cell(self, info: Any) -> None:
        """Remember the source of the cell that is about to run. IPython calls this before it parses the cell."""
        self._source = info.raw_cell
        self._recorded.observe(info.raw_cell)

    def visit_Module(self, module: ast.Module) -> ast.Module:
        """Return the part of a cell that can run, and display a notice or a recording for the rest."""
        from IPython.display import display

        filtered = self._filter.filter(module.body)
        if filtered.handling in NOTICES:
            display(Notice(*NOTICES[filtered.handling]))
        elif filtered.handling is Handling.SHOW_RECORDING:
            self._recorded.show(self._source, running_cell_id())
        module.body = filtered.statements
        return module


def install() -> None:
    """Make the running IPython shell filter every cell, and add advice to errors."""
    shell = ipython_shell()
    cells = BrowserCells(shell, Recordings())
    hooks.add(shell, hooks.BeforeCell.BROWSER_FILTER, cells.before_cell)
    shell.ast_transformers.append(cells)
    error_advice.install(shell)
    # Search the notebook's folder last, because each access to it is a slow request to the page.
    sys.path.sort(key=lambda entry: not entry.startswith("/lib/"))
