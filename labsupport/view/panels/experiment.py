"""Hold what turns a `Panel` into an experiment: its readings, its challenges and the reader's knobs."""

from __future__ import annotations

import contextlib
import contextvars
import dataclasses
import time
from collections.abc import Callable, Mapping, Sequence
from html import escape
from typing import Any

from labsupport.errors import LearnerError
from labsupport.processes import user_functions
from labsupport.processes.notebook_kernel import HIDDEN, ipython_shell, running_cell_id
from labsupport.processes.widget_callbacks import WIDGET_MIME
from labsupport.view.charts.live_chart import LiveChart
from labsupport.view.charts.readings import Reading, Readings, described, is_number
from labsupport.view.player import sources

UNATTENDED_S = 180.0
HEAD_START_S = 0.7  # After Run All, the first picture is also the last, so it should have messages and readings.
SAME_TURN_S = 1.5  # The changes of one knob within this time get a single mark.

_playing: list[Any] = []


@dataclasses.dataclass
class Challenge:
    """A goal for the reader, which stays met once `test` has been true."""

    text: str
    test: Callable[[Mapping[str, Any]], object]
    is_met: bool = False
    error: str = ""
    was_true: bool = False

    def observe(self, seen: Mapping[str, Any], is_simultaneous: bool = False) -> None:
        """Run the test. It must hold twice in a row, unless all the readings were taken at the same moment."""
        if not self.is_met:
            is_true = bool(user_functions.call(self.test, seen))
            self.is_met = is_true and (self.was_true or is_simultaneous)
            self.was_true = is_true

    @property
    def sign(self) -> str:
        return "✓" if self.is_met else "○"

    def __str__(self) -> str:
        return f"{self.sign} {self.text}"


class _Unreadable(KeyError):
    """A challenge needs a reading that has no value now."""


class _Seen(dict[str, Any]):
    def __missing__(self, name: str) -> Any:
        raise _Unreadable(name)


class Experiment:
    """The readings and the challenges of one view. A simulation stands still between clicks, so it has no chart."""

    def __init__(self, readings: Reading | Sequence[Reading], is_simulated: bool = False) -> None:
        self.is_simulated = is_simulated
        self.chart = LiveChart(readings) if readings and not is_simulated else None
        self.challenges: list[Challenge] = []
        self._readings = self.chart._readings if self.chart else None
        if readings and is_simulated:
            self._readings = Readings(readings, on_demand=True)
        self._attended_at = time.monotonic()
        self._latest_knob: Any = None

    @property
    def is_resting(self) -> bool:
        """Whether the reader seems to have left, so that no traffic and no readings are needed."""
        return not self.is_simulated and time.monotonic() - self._attended_at > UNATTENDED_S

    def attend(self, label: str = "", knob: Any = None) -> None:
        """Note that the reader has acted, and mark that on the chart."""
        if self.chart and label:
            if knob is not None and knob is self._latest_knob and time.monotonic() - self._attended_at < SAME_TURN_S:
                del self.chart.marks[-1:]
            self.chart.mark(label)
        self._latest_knob = knob
        self._attended_at = time.monotonic()

    def latest(self) -> dict[str, Any]:
        return self._readings.latest() if self._readings else {}

    def poll(self) -> None:
        """Test the open challenges against the current readings."""
        if self._readings:
            self._readings.is_resting = self.is_resting
        seen = _Seen(self.latest())
        for challenge in self.challenges:
            try:
                challenge.observe(seen, self.is_simulated)
                challenge.error = ""
            except _Unreadable as error:
                is_unknown = not self._readings or self._readings.lacks(*error.args)
                challenge.error = f"There is no reading {error}. The readings are {list(seen)}." if is_unknown else ""
            except Exception as error:
                challenge.error = f"The challenge's test raised {described(error)}"

    @property
    def errors(self) -> list[str]:
        of_challenges = [challenge.error for challenge in self.challenges if challenge.error]
        return [*(self._readings.errors if self._readings else ()), *of_challenges]

    def challenges_html(self) -> str:
        return "".join(
            f'<span class="lab-challenge{" lab-met" * each.is_met}">'
            f"<span>{each.sign}</span> {escape(each.text)}</span> "
            for each in self.challenges
        )

    def readings_html(self, boxes: Sequence[str]) -> str:
        """Return the chart, and the values that are neither plotted nor shown in one of the `boxes`."""
        if self.is_simulated:
            shown = ((name, str(it)) for name, it in self.latest().items() if name not in boxes)
            spans = "".join(f"<span>{escape(name)}: <b>{escape(it)}</b></span> " for name, it in shown)
            return f'<div class="lab-readings" role="status">{spans}</div>'
        others = (f"{name}: {it}" for name, it in self.latest().items() if not is_number(it) and name not in boxes)
        chart = self.chart._strips() if self.chart and self.chart.columns else ""
        return f"<div>{chart}</div><div>{escape(' · '.join(others))}</div>"

    def lines(self) -> list[str]:
        values = [self.chart.said()] if self.chart else [f"{name}: {it}" for name, it in self.latest().items()]
        return [*values, *map(str, self.challenges)]

    def close(self) -> None:
        if self.chart:
            self.chart.close()


class Performance:
    """A panel below its knobs in a cell's output, until the next cell runs. A still then takes their place."""

    def __init__(self, panel: Any, experiment: Experiment, knobs: Sequence[Any]) -> None:
        import ipywidgets
        from IPython.display import display

        self.panel = panel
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
            keep_knobs_in_view()
            if not experiment.is_simulated:
                time.sleep(HEAD_START_S)
            self._handle = display(self, display_id=True)
            shell.events.register("pre_run_cell", _end_all)  # IPython registers a function only once.
            _playing.append(panel)
            self._undo.callback(_playing.remove, panel)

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

    def _still(self) -> dict[str, str]:
        return {"text/html": self.panel.page(), "text/plain": self.panel.text()}

    def _repr_mimebundle_(self, include: Any = None, exclude: Any = None) -> dict[str, Any]:
        return {WIDGET_MIME: self._view, **self._still()}

    def end(self) -> None:
        """Replace the widgets with the panel's last picture, which needs no kernel."""
        if self._handle:
            self._context.run(self._handle.update, self._still(), raw=True)
        self._undo.close()


def keep_knobs_in_view() -> None:
    """Make the notebook scroll to the widget that the running cell is about to display."""
    if running_cell_id():
        from IPython.display import display

        script = f"<script data-for-widget>{sources('keep_in_view.js')}</script>"
        display(HIDDEN | {"text/html": HIDDEN["text/html"] + script}, raw=True)


def _end_all(cell: object = None) -> None:
    for panel in _playing.copy():
        panel.close()
