"""Draw the last minute of several readings as strips along one time axis."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NamedTuple

from labsupport.node.text import cut
from labsupport.view.looks import LOOKS, svg, text

WINDOW_S = 60.0
MIN_WINDOW_S = 3.0
# These sizes are in pixels.
STRIP = 28
MIN_PLOT = 56
MARK_ROWS = 3
LETTER_WIDTH = 6.2
LABEL_GAP = 6

Sample = tuple[float, Mapping[str, float]]
Span = tuple[float, float]
Stretch = tuple[float, float, float | None]  # A value, or None for a gap, follows its left and its right edge.


class Layout(NamedTuple):
    """The chart's width, the edges of its plots, and the heights of a plot's heading and a row of marks, in pixels.

    Without a heading, a strip's name and values stand beside its plot.
    """

    width: int
    left: int
    right: int
    heading: int = 0
    mark_row: int = 11


WIDE = Layout(width=860, left=190, right=800)
NARROW = Layout(width=320, left=2, right=318, heading=18, mark_row=15)


def drawing(
    groups: Sequence[Sequence[str]],
    changes: Sequence[Sample],
    marks: Sequence[tuple[float, str]],
    now_s: float,
    said: str,
    layout: Layout = WIDE,
) -> str:
    """Return the strips as SVG. A group shares a scale, and a name that is missing from a sample leaves a gap."""
    start_s = max(0.0, now_s - WINDOW_S)
    span_s = max(MIN_WINDOW_S, now_s - start_s)

    def x_of(at_s: float) -> float:
        return round(layout.left + (layout.right - layout.left) * min(max(0.0, at_s - start_s) / span_s, 1.0), 1)

    def stretches_of(name: str) -> list[Stretch]:
        steps = [next(same) for _, same in itertools.groupby(((at, seen.get(name)) for at, seen in changes), _value)]
        ends = [*(at for at, _ in steps[1:]), now_s]
        return [(x_of(at), x_of(end), value) for (at, value), end in zip(steps, ends, strict=False) if end > start_s]

    height = max(STRIP, MIN_PLOT // max(1, sum(map(len, groups))))
    low = MARK_ROWS * layout.mark_row
    colors = (color for color, _ in itertools.cycle(LOOKS))
    parts: list[str] = []
    plots: list[Span] = []  # The top and the bottom of each plot. A mark's line skips the headings between them.
    for group in groups:
        lines = {name: stretches_of(name) for name in group}
        scale = [0, *(value for line in lines.values() for _, _, value in line if value is not None)]
        for name, stretches in lines.items():
            low += layout.heading + height
            plots.append((low - height + (6 if layout.heading else 0), low))
            parts += _strip(name, stretches, scale, next(colors), low, height - 6, layout)
    parts.append(text(layout.left, low + 13, f"{start_s:.0f} s"))
    parts.append(text(layout.right, low + 13, f"{start_s + span_s:.0f} s", 'text-anchor="end"'))
    parts += _marks([mark for mark in marks if mark[0] >= start_s], x_of, plots, layout)
    return svg(layout.width, low + 16, said, parts, 'style="max-width:100%;height:auto"')


def number(value: float | None) -> str:
    """Format a reading, or a question mark for a gap."""
    if value is None:
        return "?"
    if isinstance(value, bool):
        return "yes" if value else "no"
    return f"{float(value):,.0f}" if abs(value) >= 100 else f"{float(value):.3g}"


def _value(step: tuple[float, float | None]) -> float | None:
    return step[1]


def _strip(
    name: str, stretches: Sequence[Stretch], scale: Sequence[float], color: str, low: int, height: int, layout: Layout
) -> Iterator[str]:
    values = [value for _, _, value in stretches if value is not None]
    least = min(scale)
    extent = max(scale) - least or 1
    line = area = ""
    is_joined = False
    for left, right, value in stretches:
        if value is not None:
            y = round(low - height * float((value - least) / extent), 1)
            line += f"V{y}H{right}" if is_joined else f"M{left} {y}H{right}"
            area += f"M{left} {low}V{y}H{right}V{low}z"
        is_joined = value is not None
    plot = f"M{layout.left} {low}v-{height}H{layout.right}v{height}z"
    yield f'<path d="{plot}" fill="currentColor" fill-opacity=".05"/>'
    yield f'<path d="{area}" fill="{color}" fill-opacity=".3"/><path d="{line}" stroke="{color}" stroke-width="2"/>'
    current = number(stretches[-1][2] if stretches else None)
    highest = max(values, default=0)
    peak = f"peak {number(highest)}" if highest and highest is not True else ""
    if layout.heading:
        above = low - height - 4
        yield text(layout.left, above, f"{cut(name, 30)}: {current}", 'font-size="13" font-weight="600"')
        yield text(layout.right, above, peak, 'text-anchor="end"')
    else:
        middle = low - height // 2 + 5
        yield text(layout.left - 52, middle, cut(name, 20), 'text-anchor="end" font-size="13"')
        yield text(layout.left - 8, middle, current, 'text-anchor="end" font-size="15" font-weight="700"')
        yield text(layout.right + 5, middle, peak)


def _marks(
    marks: Sequence[tuple[float, str]], x_of: Callable[[float], float], plots: Sequence[Span], layout: Layout
) -> Iterator[str]:
    """Yield a line for each mark, with its label beside it. Where labels would overlap, the newer ones are shown."""
    rows: list[list[Span]] = [[] for _ in range(MARK_ROWS)]
    lines = []
    for at_s, label in reversed(marks):
        x = x_of(at_s)
        left, right = span = _label_span(x, label, layout.width)
        row = next((row for row, taken in enumerate(rows) if _is_free(span, taken, LABEL_GAP)), MARK_ROWS)
        lines.append((x, row))
        if row < MARK_ROWS:
            rows[row].append(span)
            edge, anchor = (right, "end") if right < x else (left, "start")
            yield text(edge, row * layout.mark_row + 10, label, f'text-anchor="{anchor}"')
    for x, own_row in lines:
        # A line leaves a gap where it would cross a label.
        open_rows = [row for row in range(own_row, MARK_ROWS) if _is_free((x, x), rows[row], 0)]
        path = "".join(f"M{x} {row * layout.mark_row}v{layout.mark_row}" for row in open_rows)
        path += "".join(f"M{x} {top}V{bottom}" for top, bottom in plots)
        yield f'<path d="{path}" stroke="currentColor" stroke-dasharray="3 3" opacity=".7"/>'


def _label_span(x: float, label: str, width: int) -> Span:
    """Return the edges of a label. It stands to the left of its line if it fits there, and otherwise to the right."""
    length = LETTER_WIDTH * len(label)
    if length + 3 <= x:
        return x - 3 - length, x - 3
    left = max(0.0, min(x + 3, width - length))
    return left, left + length


def _is_free(span: Span, taken: Sequence[Span], gap: float) -> bool:
    return all(span[1] + gap < left or right + gap < span[0] for left, right in taken)
