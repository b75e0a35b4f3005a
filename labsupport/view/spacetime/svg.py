"""Draw a space-time diagram as a static SVG that needs no script, style sheet or network.

Time runs from left to right. Each event gets its own column, because many events can occur within a millisecond. The
gap between two columns grows with the elapsed time, up to a limit. Line styles and marker shapes repeat the information
in the colors. Neutral lines use the page's text color, so they suit light and dark themes.
"""

from __future__ import annotations

import itertools
import math
import statistics
from collections.abc import Iterator
from html import escape
from typing import Any

from labsupport.node.text import cut
from labsupport.view.looks import BLUE, GREEN, ORANGE, PURPLE, svg, text
from labsupport.view.spacetime.facts import Facts, Flight, Span

MOST_EVENTS = 60  # The static image shows only this many of the latest events.
# In pixels: the distance between event columns, the distance between node lines, and the top and bottom margins.
STEP, GAP, TOP, BOTTOM = 28, 62, 44, 38
# A long wait between two events adds at most this many columns of space between them. For scale, a wait of median
# length adds one column.
LONGEST = 3
LETTER = 6.4  # This is the approximate width of a character in pixels.
WIDE = 600  # A diagram wider than this many pixels may scroll, so it shows the node names on both sides.
NEUTRAL = "currentColor"
BOLD, LABEL = 'font-weight="600"', 'class="lab-st-label"'  # These are attributes for text elements.

_DOT, _DIAMOND, _SQUARE = "M-3 0a3 3 0 1 0 6 0a3 3 0 1 0-6 0z", "M0-6L6 0L0 6L-6 0z", "M-4-4H4V4H-4z"
_CROSS, _PLAY, _BARS = "M-7-7L7 7M-7 7L7-7", "M-5-6L6 0L-5 6z", "M-3-6V6M3-6V6"
_STAR = "M0-11L3-4L11-3L5 2L7 10L0 6L-7 10L-5 2L-11-3L-3-4z"

LEGEND_NAMES = {"arrives": "delivered", "again": "duplicate", "late": "reordered", "under way": "in flight"}

# This is the diagram's visual style, which spacetime/diagram.js also uses. Each entry of "marks" describes the marker
# for one kind of event: (SVG path centered on the origin, color, whether it is filled).
LOOK: dict[str, Any] = {
    "marks": {
        "send": [_DOT, BLUE, True],
        "deliver": [_DOT, BLUE, False],
        "timer": [_DIAMOND, GREEN, True],
        "timeout": [_DIAMOND, ORANGE, False],
        "wake": [_DIAMOND, GREEN, False],
        "save": [_SQUARE, PURPLE, True],
        "note": ["M0-5L5 4L-5 4z", NEUTRAL, False],
        "start": [_PLAY, NEUTRAL, False],
        "restart": [_PLAY, GREEN, True],
        "resume": [_PLAY, NEUTRAL, True],
        "pause": [_BARS, NEUTRAL, False],
        "exit": [_SQUARE, NEUTRAL, False],
        "crash": [_CROSS, ORANGE, False],
        "error": [_STAR, ORANGE, True],
        "violation": [_STAR, ORANGE, True],
    },
    # Each arrow style is (dash pattern, color, line width, SVG path of a right-facing tip, tip filled).
    "fates": {
        "arrives": ["", BLUE, 1.5, "M0 0L-9 4L-9-4z", True],
        "lost": ["5 4", ORANGE, 1.5, "M-5-5L5 5M-5 5L5-5", False],
        "again": ["2 3", PURPLE, 2, "M0 0L-9 4.5L-9-4.5z", False],
        "late": ["12 3 3 3", GREEN, 2, "M0 0L-8 4L-8-4zM-8 0L-16 4L-16-4z", True],
        "under way": ["1 5", NEUTRAL, 1.5, "M-3 0a3 3 0 1 0 6 0a3 3 0 1 0-6 0z", False],
    },
    "fate_names": LEGEND_NAMES,
    "longest_wait": LONGEST,
    "lost_after": 0.7,  # A lost message's arrow ends after this fraction of the last gap between two lanes.
    "sent_off": 4,  # The arrow of a message that is still in flight spans at most this many columns.
    # The line of a node that is down or paused is drawn with these dash patterns.
    "lanes": {"down": "2 6", "paused": "10 5"},
    "named": ["timer", "timeout", "note"],  # The markers of these events get a label.
    # These suffixes are appended to the label of a message that was duplicated, reordered or lost.
    "said": {"again": " (duplicate)", "late": " (reordered)", "lost": " (lost)"},
    # These are the candidate positions for a message's label, as fractions of the arrow's length. The first position at
    # which the label overlaps nothing is used.
    "label_places": [0.5, 0.35, 0.65, 0.22, 0.8],
    "lane_clearance": 8,  # The middle of a label stays at least this many pixels away from every node's line.
    "operation": BLUE,
    "wrong": ORANGE,
}


def still(facts: Facts, summary: str) -> str:
    """Return an SVG of the latest events, with `summary` as its description for screen readers."""
    return _Still(facts, max(0, len(facts.events) - MOST_EVENTS)).svg(summary)


def columns(facts: Facts, first: int = 0) -> list[float]:
    """Return the horizontal position, in columns, of each event from index `first` onward. Consecutive "start" events
    share one column.
    """
    pairs = list(itertools.pairwise(facts.events[first:]))
    waits = [event.at_s - before.at_s for before, event in pairs]
    usual = statistics.median_high([wait for wait in waits if wait > 0] or [1])
    steps = (
        0 if before.kind == event.kind == "start" else 1 + min(wait / usual, LONGEST)
        for wait, (before, event) in zip(waits, pairs, strict=True)
    )
    return list(itertools.accumulate(steps, initial=0.0))


class _Still:
    """The layout and drawing of one static space-time diagram. It shows the events from index `first` onward."""

    def __init__(self, facts: Facts, first: int) -> None:
        self.facts, self.first = facts, first
        self.spans = [span for span in facts.spans if span.end is None or span.end >= first]
        self.columns = columns(facts, first)
        self.left = 20 + LETTER * 1.15 * max(map(len, facts.lanes), default=0)
        self.width = self.left + STEP * (self.columns[-1] + 1) + 110
        self.height = TOP + GAP * max(0, len(facts.lanes) - 1) + BOTTOM
        places = range(first, len(facts.events))
        spots = [
            (self.x(place), facts.lanes.index(facts.events[place].node)) for place in places if facts.events[place].node
        ]
        self._flight_labels: list[str] = []  # These are drawn after all arrows, so that no arrow crosses one.
        # These areas are occupied by markers or labels, so new labels must avoid them. Each is (left x, right x,
        # baseline y).
        self._taken = [(x - 7, x + 7, self.y(lane) + 4) for x, lane in spots]

    def x(self, place: int | None) -> float:
        """Return the x coordinate of the event at index `place`. Events outside the diagram map to its edges."""
        if place is None:
            return self.width - 60
        if place < self.first:
            return self.left - 6
        return self.left + 14 + STEP * self.columns[place - self.first]

    @staticmethod
    def y(lane: int) -> float:
        return TOP + GAP * lane

    def svg(self, summary: str) -> str:
        # Lay out the event markers first, so that their labels get space before the labels of messages do.
        marks = [*self._marks()]
        parts = [
            *(part for span in self.spans if span.what == "partition" for part in self._span(span)),
            *self._lanes(),
            *(part for span in self.spans if span.what != "partition" for part in self._span(span)),
            *(part for flight in self.facts.flights for part in self._flight(flight)),
            *self._flight_labels,
            *marks,
            *self._times(),
        ]
        return svg(self.width, self.height, summary, parts)

    def _lanes(self) -> Iterator[str]:
        for lane, name in enumerate(self.facts.lanes):
            y = self.y(lane)
            yield text(8, y + 4, name, BOLD)
            if self.width > WIDE:
                yield text(self.width - 4, y + 4, name, f'{BOLD} {LABEL} text-anchor="end"')
            begin = self.x(self.first - 1)
            for span in self.spans:
                if span.lane == lane and span.what in LOOK["lanes"]:
                    yield _line(begin, self.x(span.begin), y)
                    dashes = LOOK["lanes"][span.what]
                    yield _line(self.x(span.begin), self.x(span.end), y, f' stroke-dasharray="{dashes}"')
                    begin = self.x(span.end)
            yield _line(begin, self.x(None), y)

    def _span(self, span: Span) -> Iterator[str]:
        begin, end = self.x(span.begin), self.x(span.end)
        if span.what == "partition":
            height = self.height - 34
            after = [self.x(one.begin) for one in self.spans if one.what == "partition" and one.begin > span.begin]
            # `room` is the number of characters of the label that fit before the next partition begins.
            room = max(3, int((min(after) - begin) / LETTER)) if after else 72
            yield (
                f'<g><title>partition: {escape(span.label)}</title><rect x="{begin:g}" y="18" '
                f'width="{end - begin:g}" height="{height}" fill="currentColor" fill-opacity=".07" '
                'stroke="currentColor" stroke-opacity=".5" stroke-dasharray="6 3"/>'
                f"{text(begin + 4, 13, cut(f'partition: {span.label}', room))}</g>"
            )
        elif span.what == "operation" and span.lane is not None:
            y = self.y(span.lane)
            right = "" if span.end is None else f"M{end:g} {y - 7:g}V{y + 7:g}"
            yield (
                f'<g><title>{escape(span.label)}</title><path d="M{begin:g} {y - 7:g}V{y + 7:g}{right}" '
                f'stroke="{BLUE}" stroke-width="2"/><path d="M{begin:g} {y:g}H{end:g}" stroke="{BLUE}" '
                'stroke-width="6" stroke-opacity=".35"/></g>'
            )
            yield self._label(begin + 3, y - 10, span.label)

    def _flight(self, flight: Flight) -> Iterator[str]:
        last = flight.ended if flight.ended is not None else len(self.facts.events)
        if last < self.first:
            return
        dashes, colour, width, tip, filled = LOOK["fates"][flight.fate]
        x1, y1, x2, y2 = self.x(flight.sent), self.y(flight.source), self.x(flight.ended), self.y(flight.dest)
        if flight.sent is None:
            x1 = self.left - 6
        if flight.fate in ("lost", "under way"):
            gaps = abs(flight.dest - flight.source) or 1
            part = (gaps - 1 + LOOK["lost_after"]) / gaps
            if flight.ended is None:
                part = min(part, LOOK["sent_off"] * STEP / (x2 - x1))
            x2, y2 = x1 + part * (x2 - x1), y1 + part * (y2 - y1)
        own = flight.source == flight.dest
        path = f"M{x1:g} {y1:g}" + (f"Q{(x1 + x2) / 2:g} {y1 - 34:g} {x2:g} {y2:g}" if own else f"L{x2:g} {y2:g}")
        angle = 55 if own else math.degrees(math.atan2(y2 - y1, x2 - x1))
        ends = [place for place in (flight.sent, flight.ended) if place is not None]
        told = self.facts.events[ends[0]]
        fate = LEGEND_NAMES.get(flight.fate, flight.fate)
        yield (
            f"<g><title>{escape(fate)}: {escape(told.node)} {escape(told.words)}</title>"
            f'<path d="{path}" stroke="{colour}" stroke-width="{width}" stroke-dasharray="{dashes}"/>'
            f'<path d="{tip}" transform="translate({x2:.1f} {y2:.1f}) rotate({angle:.0f})" stroke="{colour}" '
            f'stroke-width="1.5" fill="{colour if filled else "none"}"/></g>'
        )
        label = flight.label + LOOK["said"].get(flight.fate, "")
        for part in LOOK["label_places"]:
            x, y = x1 + part * (x2 - x1) + 5, y1 + part * (y2 - y1) + (-20 if own else 4)
            if shown := self._label(x, y, label):
                self._flight_labels.append(shown)
                return

    def _label(self, x: float, y: float, label: str) -> str:
        """Return an SVG label at (x, y), or "" if it would overlap a marker, a node's line or another label."""
        label = cut(label, 28)
        right = x + LETTER * (len(label) + 1)
        if any(x < other and begin < right and abs(y - low) < 12 for begin, other, low in self._taken):
            return ""
        if any(abs(y - 4 - self.y(lane)) < LOOK["lane_clearance"] for lane in range(len(self.facts.lanes))):
            return ""
        self._taken.append((x, right, y))
        return text(x, y, label, LABEL)

    def _marks(self) -> Iterator[str]:
        for place in range(self.first, len(self.facts.events)):
            event = self.facts.events[place]
            if event.kind not in LOOK["marks"]:
                continue
            path, colour, filled = LOOK["marks"][event.kind]
            lane = self.facts.lanes.index(event.node) if event.node else None
            x, y = self.x(place), self.y(lane) if lane is not None else self.height - 24
            fill = colour if filled else "none"
            if event.kind in ("violation", "error"):
                yield (
                    f'<rect x="{x - 14:g}" y="18" width="28" height="{self.height - 34}" fill="{ORANGE}" '
                    f'fill-opacity=".18" stroke="{ORANGE}"/>{text(x + 17, self.height - 20, event.kind.upper(), BOLD)}'
                )
            yield (
                f"<g><title>{escape(str(event).strip())}</title>"
                f'<path d="{path}" transform="translate({x:g} {y:g})" stroke="{colour}" stroke-width="2" '
                f'fill="{fill}"/></g>'
            )
            if event.kind in LOOK["named"] and lane is not None:
                yield self._label(x + 6, y - 9, event.label)

    def _times(self) -> Iterator[str]:
        free, before = 0.0, ""
        for place in range(self.first, len(self.facts.events)):
            x, at_s = self.x(place), self.facts.events[place].at_s
            time = _time_label(at_s)
            # Do not label negative times. They belong to the startup of a real cluster.
            if x >= free and at_s >= 0 and time != before:
                free, before = x + 76, time
                yield text(x - 3, self.height - 5, time)


def _time_label(at_s: float) -> str:
    """Format a time for the axis, to the millisecond or better. The player in spacetime/diagram.js does the same."""
    digits = f"{at_s:.4g}" if at_s < 1 else f"{at_s:.3f}".rstrip("0").rstrip(".")
    return f"{digits} s"


def legend(facts: Facts) -> str:
    """Return HTML list items that explain the arrow styles and markers used in the diagram."""
    fates = {flight.fate for flight in facts.flights}
    kinds = {event.kind for event in facts.events}
    rows = []
    for fate, (dashes, colour, width, tip, filled) in LOOK["fates"].items():
        if fate in fates:
            rows.append((_sample(26, dashes, colour, width, tip, filled), LEGEND_NAMES.get(fate, fate)))
    for kind, (path, colour, filled) in LOOK["marks"].items():
        if kind in kinds and kind not in ("send", "deliver"):
            rows.append((_sample(10, "", colour, 0, path, filled), kind))
    return "".join(f"<li>{picture} {escape(name)}</li>" for picture, name in rows)


def _sample(x: int, dashes: str, colour: str, width: float, path: str, filled: bool) -> str:
    line = (
        f'<path d="M0 10H{x}" stroke="{colour}" stroke-width="{width}" stroke-dasharray="{dashes}"/>' if width else ""
    )
    return (
        f'<svg width="{x + 10}" height="20" aria-hidden="true" fill="none" style="vertical-align:middle">{line}'
        f'<path d="{path}" transform="translate({x} 10) scale(.8)" stroke="{colour}" stroke-width="2" '
        f'fill="{colour if filled else "none"}"/></svg>'
    )


def _line(begin: float, end: float, y: float, more: str = "") -> str:
    return f'<path d="M{begin:g} {y:g}H{end:g}" stroke="currentColor" stroke-opacity=".55"{more}/>'
