"""Draw the parts of a system as boxes on a grid, with their connections and the messages that travel along them."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping, Sequence
from html import escape
from typing import NamedTuple

from labsupport.node.text import cut, masked
from labsupport.view.looks import GREY
from labsupport.view.panels.cluster_map import BETWEEN, LINK
from labsupport.view.panels.panel_targets import Direction

BOX_HEIGHT = 80  # Heights are in pixels, and widths in percent, so that the map fills any window.
ROW_HEIGHT = 102
MAX_LABELED_COLUMNS = 4  # With more columns, the gaps are too narrow for the messages' text.
MAX_LINE_LENGTH = 200
MAX_SHARED_LABEL_LENGTH = 40  # Where wires share a gap, a longer message shows only its first word.
MIN_COLUMN_PIXELS = 140
UPRIGHT_BOX_HEIGHT = 92
UPRIGHT_ROW_HEIGHT = 120

Point = tuple[float, float]


@dataclasses.dataclass
class Box:
    """What a panel shows of one part. `ending` says how a stopped part has ended, and `error` is its traceback."""

    name: str
    state: str
    kind: str
    actions: Sequence[str]
    lines: Sequence[str]
    ending: str = ""
    role: str = ""
    error: str = ""

    @property
    def status(self) -> str:
        signs = {"stopped": f"✗ {self.ending}", "paused": "‖ paused", "starting": "starting…"}
        return signs.get(self.state, self.role)


class Wire(NamedTuple):
    """A connection, with the text of a recent message. `is_cut` is None if the connection cannot be cut."""

    ends: Direction
    label: str
    is_cut: bool | None


class Dot(NamedTuple):
    """A message on its way. A new `key` makes the browser start the motion."""

    key: str
    ends: Direction
    is_reply: bool


class SystemMap:
    """A drawing of boxes at `places`, which holds the column and the row of each."""

    _height = BOX_HEIGHT

    def __init__(self, places: Mapping[str, tuple[int, float]], clickable: bool) -> None:
        self._places = places
        self._clickable = clickable
        self._columns = 1 + max(column for column, _ in places.values())
        self._width = 22.0 if self._columns < MAX_LABELED_COLUMNS else min(17.0, 82 / self._columns)
        self._step = (100 - self._width) / max(1, self._columns - 1)
        self._min_width = self._columns * MIN_COLUMN_PIXELS

    def html(self, boxes: Sequence[Box], wires: Sequence[Wire], dots: Sequence[Dot | None]) -> str:
        """Return the drawing. Each layer has its own element, so that an update moves no button in the DOM."""
        height = self._height + max(self._corner(name)[1] for name in self._places)
        down = {box.name for box in boxes if box.state == "stopped"}
        lines = "".join(self._line(wire, is_broken=not down.isdisjoint(wire.ends)) for wire in wires)
        wires = self._without_overlaps(wires)
        gaps = {wire: {self._places[name][0] for name in wire.ends} for wire in wires}
        labels = "".join(self._label(wire, [other for other in wires if gaps[other] == gaps[wire]]) for wire in wires)
        return (
            '<div class="lab-system-frame">'
            f'<div class="lab-system" style="height:{height:g}px;min-width:{self._min_width}px">'
            # Only the style sheet gives the lines a size, because without it the boxes have no places either.
            f'<svg aria-hidden="true" width="0" height="0" fill="none" stroke="{GREY}">{lines}</svg>'
            f"<div>{''.join(map(self._dot, dots))}</div>"
            f"<div>{''.join(map(self._box, boxes))}</div><div>{labels}</div></div></div>"
        )

    def _without_overlaps(self, wires: Sequence[Wire]) -> list[Wire]:
        """Return the wires, of which only the last keeps its label where several cross at their middles."""

        def middle(wire: Wire) -> Point:
            (column, row), (other_column, other_row) = (self._places[name] for name in wire.ends)
            return (column + other_column) / 2, (row + other_row) / 2

        def is_between_neighbors(wire: Wire) -> bool:
            one, other = (self._places[name][0] for name in wire.ends)
            return abs(one - other) == 1

        on_top = {middle(wire): wire for wire in wires if wire.label and is_between_neighbors(wire)}
        return [wire if wire in on_top.values() else wire._replace(label="") for wire in wires]

    def _corner(self, name: str) -> Point:
        column, row = self._places[name]
        return column * self._step, row * ROW_HEIGHT

    def _width_of(self, name: str) -> float:
        return self._width

    def _ends(self, one: str, other: str) -> tuple[Point, Point]:
        """Return the middles of the sides with which two boxes face each other."""

        def side(name: str, toward: str) -> Point:
            x, y = self._corner(name)
            far_x, far_y = self._corner(toward)
            if x == far_x:
                return x + self._width / 2, y + BOX_HEIGHT * (far_y > y)
            return x + self._width * (far_x > x), y + BOX_HEIGHT / 2

        return side(one, other), side(other, one)

    def _line(self, wire: Wire, is_broken: bool) -> str:
        (x1, y1), (x2, y2) = self._ends(*wire.ends)
        look = "lab-cut" if wire.is_cut else "lab-broken" if is_broken else ""
        return f'<line class="{look}" x1="{x1:.1f}%" y1="{y1:g}" x2="{x2:.1f}%" y2="{y2:g}"/>'

    def _dot(self, dot: Dot | None) -> str:
        if dot is None:
            return "<i></i>"
        (x1, y1), (x2, y2) = self._ends(*dot.ends)
        style = f"--x1:{x1:.1f}%;--y1:{y1:g}px;--x2:{x2:.1f}%;--y2:{y2:g}px"
        return f'<i id="{dot.key}" class="lab-dot{" lab-reply" * dot.is_reply}" style="{style}"></i>'

    def _label(self, wire: Wire, in_gap: Sequence[Wire]) -> str:
        (x1, y1), (x2, y2) = self._ends(*wire.ends)
        style = f"left:{(x1 + x2) / 2:.1f}%;top:{(y1 + y2) / 2:g}px"
        if wire.is_cut is not None and self._clickable:
            control = _button("Heal" if wire.is_cut else "Cut", LINK, BETWEEN.join(wire.ends))
            return f'<span class="lab-switch" style="{style}">{control}</span>'
        whole = cut(wire.label, MAX_LINE_LENGTH)
        is_cramped = self._columns == MAX_LABELED_COLUMNS or (len(in_gap) > 1 and len(whole) > MAX_SHARED_LABEL_LENGTH)
        text = whole.partition(" ")[0] if is_cramped else whole
        # Only neighboring columns have a free gap between them. Elsewhere, the text could cover a box or a button.
        one, other = (self._places[name][0] for name in wire.ends)
        is_free = abs(one - other) == 1 and all(each.is_cut is None for each in in_gap)
        label = escape(text) if self._columns <= MAX_LABELED_COLUMNS and is_free else ""
        label = label.replace("(", "(<wbr>")  # A long call then breaks before its arguments, and not inside a word.
        title = escape(whole) if label else ""
        look = "lab-message" if y1 == y2 else "lab-message lab-slanted"
        return f'<span class="{look}" style="{style};max-width:{abs(x2 - x1):.1f}%" title="{title}">{label}</span>'

    def _box(self, box: Box) -> str:
        x, y = self._corner(box.name)
        name = escape(box.name)
        lines = [escape(cut(masked(line[: 2 * MAX_LINE_LENGTH]), MAX_LINE_LENGTH)) for line in box.lines]
        output = "".join(f'<div title="{line}">{line}</div>' for line in lines)
        buttons = ""
        if box.actions and self._clickable:
            first = "restart" if box.state == "stopped" else "kill"
            second = "resume" if box.state == "paused" else "pause"
            shown = [first] if box.state == "stopped" else [first, second]
            buttons = "".join(_button(action.capitalize(), action, box.name) for action in shown)
        return (
            f'<div class="lab-box lab-box-{box.kind}" role="group" aria-label="{name}" data-state="{box.state}" '
            f'style="left:{x:.1f}%;top:{y:g}px;width:{self._width_of(box.name):.1f}%;height:{self._height}px">'
            f'<div class="lab-box-title"><b title="{name}">{name}</b> <span>{escape(box.status)}</span></div>'
            f'<div class="lab-box-output">{output}</div><div class="lab-box-buttons">{buttons}</div></div>'
        )


class UprightMap(SystemMap):
    """The same map for a phone. Each column becomes a row, and the wires have no room for labels."""

    _height = UPRIGHT_BOX_HEIGHT

    def __init__(self, places: Mapping[str, tuple[int, float]], clickable: bool) -> None:
        super().__init__(places, clickable)
        self._min_width = 0

    def _row_of(self, name: str) -> list[str]:
        in_order = sorted(self._places, key=self._places.__getitem__)
        return [other for other in in_order if self._places[other][0] == self._places[name][0]]

    def _width_of(self, name: str) -> float:
        return min(64.0, 100 / len(self._row_of(name)) - 2)

    def _corner(self, name: str) -> Point:
        row = self._row_of(name)
        middle = 100 * (row.index(name) + 0.5) / len(row)
        return middle - self._width_of(name) / 2, self._places[name][0] * UPRIGHT_ROW_HEIGHT

    def _ends(self, one: str, other: str) -> tuple[Point, Point]:
        def side(name: str, toward: str) -> Point:
            x, y = self._corner(name)
            far_x, far_y = self._corner(toward)
            if y == far_y:
                return x + self._width_of(name) * (far_x > x), y + self._height / 2
            return x + self._width_of(name) / 2, y + self._height * (far_y > y)

        return side(one, other), side(other, one)

    def _label(self, wire: Wire, in_gap: Sequence[Wire]) -> str:
        return ""


def _button(words: str, action: str, name: str) -> str:
    return f'<button data-do="{action}|{escape(name)}" aria-label="{words} {escape(name)}">{words}</button>'
