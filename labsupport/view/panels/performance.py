"""Display a `Panel` below its knobs, and decide which later cell ends that experiment.

Any cell ends it, unless it was played with ``keep_running=True``. A cell that the reader has added then runs beside
it. Such a cell has an ID that the editor generated, whereas the course names its cells. A cell that assigns the
panel's variable anew ends it too, as a pasted duplicate of the experiment's cell does.
"""

from __future__ import annotations

import contextlib
import contextvars
import json
import re
import sys
import threading
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from labsupport import statements
from labsupport.errors import LearnerError
from labsupport.kernel import hooks
from labsupport.processes.notebook_kernel import ipython_shell, running_cell_id
from labsupport.processes.widget_callbacks import WIDGET_MIME
from labsupport.view.charts.readings import is_number
from labsupport.view.panels.experiment import Experiment
from labsupport.view.panels.subshell import keep_responsive
from labsupport.view.widget_scripts import display_script

HEAD_START_S = 0.7  # After Run All, the first picture is also the last, so it should have messages and readings.
GENERATED_CELL_ID = re.compile(r"[0-9a-f]{8}(-[0-9a-f-]{27})?")  # JupyterLab makes a UUID, and nbformat its first part.

_playing: list[Performance] = []
# A click may be handled in a thread of its own. A cell waits for this lock until the servers have been repaired.
ending = threading.RLock()


class Performance:
    """A panel below its knobs in a cell's output, until the experiment ends. A still then takes their place."""

    def __init__(self, panel: Any, experiment: Experiment, knobs: Sequence[Any], keep_running: bool) -> None:
        import ipywidgets
        from IPython.display import display

        self.panel = panel
        self.knobs = knobs
        self._experiment = experiment
        self._keeps_running = keep_running
        self._cell = running_cell_id()
        self._undo = contextlib.ExitStack()
        for knob in knobs:
            if not isinstance(knob, ipywidgets.Widget):
                raise LearnerError(f"{knob!r} is not a widget.", do="pass each knob, as in panel.play(slider, button)")
            self._follow(knob, experiment)
        row = ipywidgets.HBox(knobs, layout={"flex_flow": "row wrap", "grid_gap": "0 12px"})
        column = ipywidgets.VBox([row, panel.widget]).add_class("lab-experiment")
        self._view = column.get_view_spec()
        for widget in (row, row.layout, column, column.layout, panel.widget):
            self._undo.callback(widget.close)
        self._handle: Any = None
        # With the cell's context, the last update belongs to this cell. nbclient fails on it otherwise.
        self._context = contextvars.copy_context()
        shell = ipython_shell()
        if hasattr(shell, "kernel"):
            self._replace_earlier()
            keep_knobs_in_view()
            if not experiment.is_simulated:
                keep_responsive(column)
                time.sleep(HEAD_START_S)
            self._handle = display(self, display_id=True)
            hooks.add(shell, hooks.BeforeCell.EXPERIMENTS, _before_cell)
            hooks.add(shell, hooks.AfterCell.SIMULATIONS, _after_cell)
            _playing.append(self)
            self._undo.callback(_playing.remove, self)

    def _follow(self, knob: Any, experiment: Experiment) -> None:
        def turned(change: Any) -> None:
            old, new = (f"{value:g}" if is_number(value) else value for value in (change.old, change.new))
            if isinstance(change.new, bool):
                new = "on" if change.new else "off"
            if new != old:  # A slider reports a rounding error when it appears.
                experiment.attend(f"{getattr(knob, 'description', '')} {new}", knob)

        def clicked(button: Any) -> None:
            experiment.attend(button.description)

        if hasattr(knob, "on_click"):
            knob.on_click(clicked)
            self._undo.callback(knob.on_click, clicked, remove=True)
        elif hasattr(knob, "value") and hasattr(knob, "disabled"):  # A label has a value too, but takes no input.
            knob.observe(turned, "value")
            self._undo.callback(knob.unobserve, turned, "value")
            if getattr(getattr(knob, "style", None), "description_width", None) == "":
                knob.style.description_width = "initial"  # By default, ipywidgets cuts a description off.
        for child in getattr(knob, "children", ()):
            self._follow(child, experiment)

    def _replace_earlier(self) -> None:
        """End the experiments of other cells, whose clients and faults would disturb this one."""
        with ending:
            for other in _playing.copy():
                if other._keeps_running and other._cell != self._cell:
                    other.panel._close(successor=self.panel)

    def _runs_beside(self, cell: str, source: str) -> bool:
        assigned = (name for statement in statements.statements(source) for name in statement.binds)
        is_own = cell == self._cell or any(ipython_shell().user_ns.get(name) is self.panel for name in assigned)
        return self._keeps_running and not is_own and _is_added(cell, source)

    def _still(self) -> dict[str, str]:
        return {"text/html": self.panel.page(), "text/plain": self.panel.text()}

    def _repr_mimebundle_(self, include: Any = None, exclude: Any = None) -> dict[str, Any]:
        return {WIDGET_MIME: self._view, **self._still()}

    def end(self) -> None:
        """Replace the widgets with the panel's last picture, which needs no kernel."""
        self._show_still()
        self._undo.close()

    def warn(self, text: str) -> None:
        """Show the last picture again, which now has a warning, and print the warning where the reader is."""
        self._show_still()
        # A click's output is not shown. A program such as testbook sends no ID, and may compare the cell's output.
        if running_cell_id() or not self._handle:
            print(text, file=sys.stderr, flush=True)

    def _show_still(self) -> None:
        if self._handle:
            self._context.run(self._handle.update, self._still(), raw=True)


def keep_knobs_in_view() -> None:
    """Make the notebook scroll to the widget that the running cell is about to display."""
    if running_cell_id():
        display_script("keep_in_view.js")


def _is_added(cell: str, source: str) -> bool:
    """Return whether the reader has added the cell that has this ID and source.

    VS Code sends an address in place of the ID. There, a cell counts as added unless the saved notebook has a named
    cell with the same source.
    """
    if not cell.startswith("vscode-notebook-cell:"):
        return bool(GENERATED_CELL_ID.fullmatch(cell))
    try:
        path = Path(ipython_shell().user_ns["__vsc_ipynb_file__"])
        # A notebook that has never been saved has only a name, such as Untitled-1.ipynb.
        saved = json.loads(path.read_bytes())["cells"] if path.is_absolute() else []
        named = [each for each in saved if "id" in each and not GENERATED_CELL_ID.fullmatch(each["id"])]
        return all("".join(each["source"]).split() != source.split() for each in named)
    except (OSError, ValueError, LookupError, TypeError):
        return False  # The cell may be the course's, whose result the experiment would disturb.


def _before_cell(cell: Any) -> None:
    """End the experiments that the running cell does not run beside, and wake the others."""
    with ending:
        for performance in _playing.copy():
            if performance._cell and not running_cell_id() and not cell.store_history:
                continue  # This is the editor's own request. VS Code sends one for completions while the reader types.
            if performance._runs_beside(running_cell_id(), cell.raw_cell):
                performance._experiment.attend()
            else:
                performance.panel.close()


def _after_cell(result: object) -> None:
    """Redraw the simulations, which a cell may have changed. A real system has a thread for that."""
    for performance in _playing.copy():
        if performance._experiment.is_simulated:
            performance._experiment.poll()
            performance.panel.show()
