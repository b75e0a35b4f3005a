"""Show the result of a program for each moment at which it was killed. Each row unfolds to its run."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from html import escape

from labsupport.node.case_record import CaseRecord
from labsupport.view.cards import Table
from labsupport.view.looks import BLUE, GREY, ORANGE
from labsupport.view.run.real_run import recording_of
from labsupport.view.run.viewer import RunViewer, viewer_script
from labsupport.view.workbench.card import WorkbenchCard
from labsupport.view.workbench.message_diagram import MessageDiagram

HEADER = ("Killed", "Result", "")


@dataclasses.dataclass(frozen=True)
class CrashRow:
    """One run with a crash.

    Attributes:
        moment: When the program was killed, such as "before INCRBY total 5 reaches Redis".
        result: The result after the restart.
        is_fault: Whether `result` differs from the result without a crash.
        record: The record of the run, if there is one.
    """

    moment: str
    result: str
    is_fault: bool
    record: CaseRecord | None


@dataclasses.dataclass(repr=False, eq=False)
class CrashTable(WorkbenchCard):
    """The table of crash points and their results.

    Args:
        expected: The result without a crash.
        rows: The runs with a crash.
        notes: Sentences that say what was left out.
    """

    expected: str
    rows: Sequence[CrashRow]
    notes: Sequence[str] = ()

    def __post_init__(self) -> None:
        self._faults = sum(row.is_fault for row in self.rows)
        self.accent = ORANGE if self._faults else BLUE if self.rows else GREY

    @property
    def headline(self) -> str:
        """How many of the crashes changed the result."""
        if not self.rows:
            return "No crash was tried"
        return f"{self._faults} of {len(self.rows)} crash{'es' * (len(self.rows) > 1)} changed the result"

    def text(self) -> str:
        caption = f"{self.headline}. Without a crash, the result is {self.expected}."
        table = Table(caption, HEADER, [_cells(row) for row in self.rows]).text() if self.rows else caption
        return "\n".join([table, *self.notes])

    def html(self) -> str:
        has_runs = any(row.record for row in self.rows)
        advice = " Click a row to step through its run." * has_runs
        parts = [
            f'<section role="status"><p><b class="lab-tag">{self.headline}</b></p>'
            f"<p>Without a crash, the result is <code>{escape(self.expected)}</code>.{advice}</p></section>"
        ]
        if self.rows:
            parts.append(f'<div class="lab-crash lab-header">{_columns(HEADER)}</div>')
        parts += [*map(_row, self.rows), self._notes_html()]
        if has_runs:
            parts.append(viewer_script())
        return "".join(parts)


def _cells(row: CrashRow) -> tuple[str, str, str]:
    return row.moment, row.result, "✗ differs" if row.is_fault else "✓ same"


def _columns(cells: Sequence[str]) -> str:
    return " ".join(f"<span>{escape(cell)}</span>" for cell in cells)


def _row(row: CrashRow) -> str:
    classes = f"lab-crash{' lab-fault' * row.is_fault}"
    columns = _columns(_cells(row))
    if row.record is None:
        return f'<div class="{classes}">{columns}</div>'
    viewer = RunViewer(recording_of(row.record, sentence=""), listing=MessageDiagram(row.record).text())
    return f'<details><summary class="{classes}">{columns}</summary>{viewer.html(with_script=False)}</details>'
