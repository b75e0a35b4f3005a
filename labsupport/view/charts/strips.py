"""Draw the last minute of several readings as strips along one time axis."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Mapping, Sequence

from labsupport.node.text import cut
from labsupport.view.looks import LOOKS, svg, text

WINDOW_S = 60.0
MIN_WINDOW_S = 3.0
# These sizes are in pixels.
WIDTH = 860
LEFT = 190
RIGHT = 800
STRIP = 28
MIN_PLOT = 56
MARK_ROW = 11
MARK_ROWS = 3
LETTER_WIDTH = 6.2

Sample = tuple[float, Mapping[str, float]]
Stretch = tuple[float, float, float | None]  # A value, or None for a gap, follows its left and its right edge.


def drawing(
    groups: Sequence[Sequence[str]],
    changes: Sequence[Sample],
    marks: Sequence[tuple[float, str]],
    now_s: float,
    said: str,
) -> str:
    """Return the strips as SVG. A group shares a scale, and a name that is missing from a sample leaves a gap."""
    start_s = max(0.0, now_s - WINDOW_S)
    span_s = max(MIN_WINDOW_S, now_s - start_s)

    def x_of(at_s: float) -> float:
        return round(LEFT + (RIGHT - LEFT) * min(max(0.0, at_s - start_s) / span_s, 1.0), 1)

    def stretches_of(name: str) -> list[Stretch]:
        steps = [next(same) for _, same in itertools.groupby(((at, seen.get(name)) for at, seen in changes), _value)]
        ends = [*(at for at, _ in steps[1:]), now_s]
        return [(x_of(at), x_of(end), value) for (at, value), end in zip(steps, ends, strict=False) if end > start_s]

    height = max(STRIP, MIN_PLOT // max(1, sum(map(len, groups))))
    low = MARK_ROWS * MARK_ROW
    colors = (color for color, _ in itertools.cycle(LOOKS))
    parts: list[str] = []
    for group in groups:
        lines = {name: stretches_of(name) for name in group}
        scale = [0, *(value for line in lines.values() for _, _, value in line if value is not None)]
        for name, stretches in lines.items():
            low += height
            parts += _strip(name, stretches, scale, next(colors), low, height - 6)
    parts.append(text(LEFT, low + 13, f"{start_s:.0f} s"))
    parts.append(text(RIGHT, low + 13, f"{start_s + span_s:.0f} s", 'text-anchor="end"'))
    parts += _marks([mark for mark in marks if mark[0] >= start_s], x_of, low)
    return svg(WIDTH, low + 16, said, parts, 'style="max-width:100%;height:auto"')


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
    name: str, stretches: Sequence[Stretch], scale: Sequence[float], color: str, low: int, height: int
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
    middle = low - height // 2 + 5
    yield f'<path d="M{LEFT} {low}v-{height}H{RIGHT}v{height}z" fill="currentColor" fill-opacity=".05"/>'
    yield f'<path d="{area}" fill="{color}" fill-opacity=".3"/><path d="{line}" stroke="{color}" stroke-width="2"/>'
    yield text(LEFT - 52, middle, cut(name, 20), 'text-anchor="end" font-size="13"')
    current = number(stretches[-1][2] if stretches else None)
    yield text(LEFT - 8, middle, current, 'text-anchor="end" font-size="15" font-weight="700"')
    peak = max(values, default=0)
    yield text(RIGHT + 5, middle, f"peak {number(peak)}" if peak and peak is not True else "")


def _marks(marks: Sequence[tuple[float, str]], x_of: Callable[[float], float], low: int) -> Iterator[str]:
    """Yield a line for each mark, with its label to the left. Where labels would overlap, the newer ones are shown."""
    free_until = [float(WIDTH)] * MARK_ROWS
    for at_s, label in reversed(marks):
        x = x_of(at_s)
        row = next((row for row in range(MARK_ROWS) if x < free_until[row]), MARK_ROWS)
        yield f'<path d="M{x} {row * MARK_ROW}V{low}" stroke="currentColor" stroke-dasharray="3 3" opacity=".7"/>'
        if row < MARK_ROWS:
            free_until[row] = x - LETTER_WIDTH * len(label) - 6
            yield text(x - 3, row * MARK_ROW + 10, label, 'text-anchor="end"')
