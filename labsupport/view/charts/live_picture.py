"""Provide the base class for charts that poll a broker and redraw themselves.

These charts update an IPython display instead of using a widget, so the last frame is kept in saved and exported
notebooks.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from labsupport.errors import LabError
from labsupport.view.cards import Card, Table
from labsupport.view.looks import svg, text
from labsupport.view.widget_scripts import exportable

LOOK_S = 0.1
MOST_CHANGES = 600  # A chart keeps at most this many samples, and discards the oldest ones.
MOST_ROWS = 20  # When a chart is shown as a table, samples are skipped so that about this many rows remain.
WIDTH, BOTTOM = 720, 22
# The labels that `LivePicture.mark` adds take turns among this many rows, so that neighboring labels do not overlap.
MARK_ROWS = 4


class LivePicture(Card):
    """A chart that polls a broker ten times per second. Polling ends when the chart is closed or the broker stops.

    Args:
        broker: The service to poll.
        title: The title of the chart.
        look: A function that returns the current sample, or raises an exception if the broker does not respond.
    """

    left = right = 80  # These are the side margins in pixels.

    def __init__(self, broker: Any, title: str, look: Callable[[], Any]) -> None:
        self.title, self.after_s = title, 0.0
        # Each entry is (seconds since the start, sample). A sample is stored only if it differs from the previous one.
        self.changes: list[tuple[float, Any]] = []
        self.marks: list[tuple[float, str]] = []
        self._began, self._shown = time.monotonic(), None
        self._widget: Any = None
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._watch, args=(broker, look), daemon=True)
        self._thread.start()

    # Polling

    def mark(self, what: str) -> None:
        """Add a vertical line with the label `what` at the current time."""
        self.marks.append((time.monotonic() - self._began, what))
        del self.marks[:-MOST_CHANGES]

    def __enter__(self) -> Any:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop polling the broker. The picture keeps what it has recorded."""
        self._ended.set()
        self._thread.join()

    def _watch(self, broker: Any, look: Callable[[], Any]) -> None:
        ended = False
        while not ended:
            ended = self._ended.wait(LOOK_S)
            try:
                seen = look()
            # Skip a failed sample. Any exception is caught, because each broker's client library raises different ones.
            except Exception:
                ended = ended or _is_gone(broker)
            else:
                self.after_s = time.monotonic() - self._began
                self._keep(seen)
            if self._shown is not None:
                self._shown.update(self._bundle(ended), raw=True)
            if self._widget is not None:
                self._widget.value = self.still()

    def _keep(self, seen: Any) -> None:
        """Store a sample if it differs from the previous one."""
        if not self.changes or self.changes[-1][1] != seen:
            self.changes = [*self.changes, (self.after_s, seen)][-MOST_CHANGES:]

    # Rendering

    def said(self) -> str:
        """Describe the latest sample in words."""
        raise NotImplementedError

    @property
    def columns(self) -> list[str]:
        """The names of the table's columns, in order of first appearance."""
        return list(dict.fromkeys(name for _, seen in self.changes for name in self.cells(seen) if name))

    def cells(self, seen: Any) -> Mapping[str, Any]:
        """Convert `seen`, one sample from the broker, to a table row that maps column names to values. The row's last
        column has the name "" and holds an optional remark.
        """
        return seen

    def still(self) -> str:
        """Return one frame of the chart as HTML."""
        raise NotImplementedError

    @property
    def summary(self) -> str:
        """The title and the latest sample, as one line of text."""
        return f"{self.title}{f' after {self.after_s:.1f} s: {self.said()}' if self.changes else ': nothing seen yet'}"

    def table(self, most: int = MOST_ROWS) -> Table:
        """Return the chart's data as a table, with rows for the samples and for the labels that were added with `mark`.
        Samples are skipped at regular intervals, so that roughly `most` samples remain.
        """
        some = self.changes[:: max(1, len(self.changes) // max(1, most))]
        rows = [(at_s, self.cells(seen)) for at_s, seen in some]
        rows += [(at_s, {"": what}) for at_s, what in self.marks]
        in_time, names = sorted(rows, key=lambda row: row[0]), [*self.columns, ""]
        cells = [(f"{at_s:.1f} s", *(row.get(name, "") for name in names)) for at_s, row in in_time]
        return Table(self.summary, ("time", *names), cells)

    def html(self) -> str:
        return f"{self.still()}<details><summary>Show as a table</summary>{self.table().html()}</details>"

    @property
    def _top(self) -> int:
        """The y coordinate of the top of the plot. The space above it holds the labels that were added with `mark`."""
        return 8 + 12 * min(MARK_ROWS, len(self.marks))

    @property
    def _span_s(self) -> float:
        return max([1.0, self.after_s, *(at_s for at_s, _ in self.marks)])

    @property
    def _scale(self) -> float:
        """The horizontal scale in pixels per second."""
        return (WIDTH - self.left - self.right) / self._span_s

    def _drawing(self, parts: Iterable[str], low: float) -> str:
        """Return the complete chart as SVG. It consists of the elements in `parts`, a time axis at the y coordinate
        `low`, and a labeled vertical line for each call of `mark`.
        """
        style = 'style="max-width:100%;height:auto"'
        return svg(WIDTH, low + BOTTOM, self.summary, [*self._axis(low), *parts], style)

    def _axis(self, low: float) -> Iterator[str]:
        right = WIDTH - self.right
        yield f'<path d="M{self.left} {low}H{right}" stroke="currentColor" stroke-opacity=".6"/>'
        yield text(self.left, low + 16, "0 s")
        yield text(right, low + 16, f"{self._span_s:.1f} s", 'text-anchor="end"')
        for number, (at_s, what) in enumerate(self.marks):
            x, top = self.left + at_s * self._scale, 12 * (number % MARK_ROWS)
            yield f'<path d="M{x:.1f} {top}V{low:g}" stroke="currentColor" stroke-dasharray="3 3"/>'
            yield text(x + 3, top + 10, what)

    def _bundle(self, ended: bool) -> dict[str, str]:
        # Add the collapsible table only after polling has ended, because each redraw would collapse it again.
        return {"text/html": self.page() if ended else self.still(), "text/plain": self.text()}

    @property
    def widget(self) -> Any:
        """The chart as a widget, which can sit in a layout of ipywidgets such as `VBox`."""
        from ipywidgets import HTML

        if self._widget is None:
            self._widget = HTML(self.still())
        return exportable(self._widget)

    def _ipython_display_(self) -> None:
        from IPython.display import display

        self._shown = display(self._bundle(self._ended.is_set()), raw=True, display_id=True)


def _is_gone(broker: Any) -> bool:
    try:
        return broker is not None and not broker.nodes
    except LabError:
        return True
