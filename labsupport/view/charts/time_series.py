"""Draw rates that change over time as a line chart, with a table of the same values."""

from __future__ import annotations

import itertools
import math
from collections.abc import Mapping, Sequence
from html import escape

from labsupport.errors import LearnerError
from labsupport.view.cards import Card, Table
from labsupport.view.looks import BLUE, GREEN, GREY, ORANGE, PURPLE, axis_ticks, legend, svg, text

WIDTH = 680
HEIGHT = 240
LEFT = 44
RIGHT = WIDTH - 16
TOP = 26
BOTTOM = HEIGHT - 38
# Each line has a dash pattern as well as a color, so that color-blind users can tell the lines apart.
STYLES = ((GREY, "2 3"), (ORANGE, "7 4"), (PURPLE, "10 3 2 3"), (BLUE, "none"), (GREEN, "1 5"))


class TimeSeries(Card):
    """A line chart with one value per second in each series.

    Args:
        title: The caption above the chart.
        unit: The label of the vertical axis.
        series: A mapping from each line's name to its values. The first value covers the time from 0 s to 1 s.

    Raises:
        LearnerError: There are no values, the series differ in length, or a value is negative or not finite.

    >>> TimeSeries("Load", "requests per second", {"sent": [10, 30, 20]}).summary
    'Load, in requests per second over 3 s. sent: starts at 10, ranges from 10 to 30, ends at 20.'
    """

    _step_s = 1  # A subclass can let each value cover several seconds.

    def __init__(self, title: str, unit: str, series: Mapping[str, Sequence[float]]) -> None:
        lengths = {len(values) for values in series.values()}
        are_valid = all(0 <= value < math.inf for values in series.values() for value in values)
        if len(lengths) != 1 or 0 in lengths or not are_valid:
            raise LearnerError(
                "These series cannot be plotted.",
                do="pass the same number of finite, non-negative values for each name, and at least one",
            )
        self.title = title
        self.unit = unit
        self.series = {name: list(values) for name, values in series.items()}
        self.seconds = lengths.pop() * self._step_s

    @property
    def summary(self) -> str:
        """A description of the chart for readers who cannot see it."""
        sentences = [f"{self.title}, in {self.unit} over {self.seconds} s."]
        for name, values in self.series.items():
            extent = f"ranges from {min(values):g} to {max(values):g}"
            sentences.append(f"{name}: starts at {values[0]:g}, {extent}, ends at {values[-1]:g}.")
        return " ".join(sentences)

    def table(self) -> Table:
        """Return a table with one row per second."""
        columns = zip(*self.series.values(), strict=True)
        rows = [(str(step * self._step_s), *(f"{value:g}" for value in row)) for step, row in enumerate(columns)]
        return Table("", ("second", *self.series), rows)

    def text(self) -> str:
        return f"{self.summary}\n{self.table().text()}"

    def html(self) -> str:
        keys = [
            f'<svg width="30" height="10" aria-hidden="true"><path d="M0 5H30" fill="none" {stroke}/></svg> '
            f"{escape(name)}"
            for name, stroke in self._strokes().items()
        ]
        alternative = f"<p>{escape(self.summary)}</p>{self.table().html()}"
        values = f"<details><summary>Show as text</summary>{alternative}</details>"
        return f"<p><b>{escape(self.title)}</b></p>{self._picture()}{legend({}, *keys)}{values}"

    def _strokes(self) -> dict[str, str]:
        """Return the SVG attributes of each series' line."""
        return {
            name: f'stroke="{color}" stroke-width="2" stroke-dasharray="{dashes}"'
            for name, (color, dashes) in zip(self.series, itertools.cycle(STYLES), strict=False)
        }

    def _picture(self) -> str:
        ticks = axis_ticks(max(max(values) for values in self.series.values()))

        def x_of(second: float) -> float:
            return round(LEFT + (RIGHT - LEFT) * second / self.seconds, 1)

        def y_of(value: float) -> float:
            return round(BOTTOM - (BOTTOM - TOP) * value / ticks[-1], 1)

        parts = [text(0, 12, self.unit), text(RIGHT, HEIGHT - 4, "time in seconds", 'text-anchor="end"')]
        for value in ticks:
            parts.append(f'<path d="M{LEFT} {y_of(value)}H{RIGHT}" stroke="currentColor" stroke-opacity=".15"/>')
            parts.append(text(LEFT - 6, y_of(value) + 4, f"{value:g}", 'text-anchor="end"'))
        for second in axis_ticks(self.seconds):
            if second <= self.seconds:
                parts.append(text(x_of(second), BOTTOM + 16, f"{second:g}", 'text-anchor="middle"'))
        for name, stroke in self._strokes().items():
            # A value holds until the next one, so the line is drawn in steps.
            steps = (f"{y_of(value)}H{x_of(step * self._step_s)}" for step, value in enumerate(self.series[name], 1))
            parts.append(f'<path d="M{LEFT} {"V".join(steps)}" {stroke}/>')
        return svg(WIDTH, HEIGHT, self.summary, parts, 'style="max-width:100%;height:auto"')
