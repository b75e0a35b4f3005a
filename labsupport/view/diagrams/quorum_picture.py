"""Draw the replicas that took part in a write and in the read that followed it."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator

from labsupport.view.cards import Card, Table
from labsupport.view.looks import BLUE, GREY, ORANGE, svg, text

LEFT, COLUMN, ROW = 90, 88, 104  # These are in pixels.


@dataclasses.dataclass
class Quorum:
    """The replicas that responded to one operation, and those that were down during it."""

    members: list[str]
    down: list[str]


@dataclasses.dataclass
class QuorumRun:
    """The replicas that responded to one write and one read, and the outcome."""

    values: dict[str, str]  # This is each replica's value when the write ended.
    write: Quorum
    read: Quorum
    result: str


class QuorumPicture(Card):
    """A row of replicas for each run, with the write quorum marked above it and the read quorum below."""

    def __init__(self, runs: dict[str, QuorumRun], r: int, w: int) -> None:
        self._runs = runs
        self._r = r
        self._w = w

    def table(self) -> Table:
        rows = [
            (name, *map(" ".join, (run.write.members, run.write.down, run.read.members, run.read.down)), run.result)
            for name, run in self._runs.items()
        ]
        return Table("", ("run", "written to", "down for the write", "read from", "down for the read", "result"), rows)

    def html(self) -> str:
        rows = [
            f'<g transform="translate(0 {ROW * index})" font-size="13">{"".join(self._row(name, run))}</g>'
            for index, (name, run) in enumerate(self._runs.items())
        ]
        width = LEFT + COLUMN * max(len(run.values) for run in self._runs.values()) + 150
        picture = svg(width, ROW * len(rows), self.text(), rows, 'style="max-width:100%;height:auto"')
        return f"{picture}<details><summary>Show as text</summary>{self.table().html()}</details>"

    def _row(self, name: str, run: QuorumRun) -> Iterator[str]:
        yield text(0, 54, name)
        lefts = {replica: LEFT + COLUMN * index for index, replica in enumerate(run.values)}
        for replica, value in run.values.items():
            look = f'stroke="{BLUE}" fill="{BLUE}" fill-opacity=".2"' if value == "new" else f'stroke="{GREY}"'
            yield f'<rect x="{lefts[replica]}" y="30" width="{COLUMN - 8}" height="38" rx="4" {look}/>'
            yield text(lefts[replica] + 5, 45, replica, 'font-weight="600"') + text(lefts[replica] + 5, 62, value)
        for label, quorum, color, bar_y, label_y in (
            (f"write: {len(run.write.members)} of {self._w}", run.write, BLUE, 25, 18),
            (f"read: {len(run.read.members)} of {self._r}", run.read, ORANGE, 73, 89),
        ):
            for replica in quorum.down:
                yield f'<path d="M{lefts[replica]} {bar_y}h{COLUMN - 8}" stroke="{color}" stroke-dasharray="3"/>'
                yield text(lefts[replica] + 14, label_y, "✗ down")
            if members := quorum.members:
                bars = "".join(f"M{lefts[member] - 4} {bar_y}h{COLUMN}" for member in members)
                yield f'<path d="{bars}" stroke="{color}" stroke-width="4"/>'
                yield text(min(lefts[member] for member in members), label_y, label)
        sign = "✓" if run.result == "fresh read" else "✗"
        yield text(LEFT + COLUMN * len(lefts) + 12, 54, f"{sign} {run.result}", 'font-weight="600"')
