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
FIRST_FAULT = "The first fault"


@dataclasses.dataclass(frozen=True)
class CrashRow:
    """One run with a crash.

    Attributes:
        moment: When the program was killed, such as "before INCRBY total 5 reaches Redis".
        result: The result after the restart.
        is_fault: Whether the run went wrong.
        record: The record of the run, if there is one.
        has_failed: Whether it went wrong although its result is the same, as after a failed restart.
    """

    moment: str
    result: str
    is_fault: bool
    record: CaseRecord | None
    has_failed: bool = False


@dataclasses.dataclass(repr=False, eq=False)
class CrashTable(WorkbenchCard):
    """The table of crash points and their results.

    Args:
        expected: The result without a crash.
        rows: The runs with a crash.
        notes: Sentences that say what was left out.
        is_inconclusive: Whether the rows show no fault, but do not cover the job.
        progress: The headline while the sweep is still running.
        first_fault: The events that explain the first fault, which are drawn below the table.
    """

    expected: str
    rows: Sequence[CrashRow]
    notes: Sequence[str] = ()
    is_inconclusive: bool = False
    progress: str = ""
    first_fault: CaseRecord | None = None

    def __post_init__(self) -> None:
        self._faults = sum(row.is_fault for row in self.rows)
        has_passed = self.rows and not (self.is_inconclusive or self.progress)
        self.accent = ORANGE if self._faults else BLUE if has_passed else GREY

    @property
    def headline(self) -> str:
        """How many of the crashes changed the result."""
        if self.progress:
            return self.progress
        if self.is_inconclusive:
            return "Inconclusive: the job was not fully tested"
        if not self.rows:
            return "No run with a crash has a result"
        effect = "led to a fault" if any(row.has_failed for row in self.rows) else "changed the result"
        return f"{self._faults} of {len(self.rows)} crash{'es' * (len(self.rows) > 1)} {effect}"

    def text(self) -> str:
        caption = f"{self.headline}. Without a crash, the result is {self.expected}."
        table = Table(caption, HEADER, [_cells(row) for row in self.rows]).text() if self.rows else caption
        lines = [table, *self.notes]
        if self.first_fault:
            lines += [f"{FIRST_FAULT}. {self.first_fault.title}:", MessageDiagram(self.first_fault).text()]
        return "\n".join(lines)

    def html(self) -> str:
        has_runs = any(row.record for row in self.rows)
        advice = " Click a row to step through its run." * has_runs
        parts = [
            f'<section role="status"><p><b class="lab-tag">{self.headline}</b></p>'
            f"<p>Without a crash, the result is <code>{escape(self.expected)}</code>.{advice}</p></section>"
        ]
        if self.is_inconclusive:  # The reasons matter more than the rows.
            parts.append(self._notes_html())
        if self.rows:
            parts.append(f'<div class="lab-crash lab-header">{_columns(HEADER)}</div>')
        parts += [*map(_row, self.rows), "" if self.is_inconclusive else self._notes_html()]
        if self.first_fault:
            summary = f"<summary><b>{FIRST_FAULT}</b> <small>{escape(self.first_fault.title)}</small></summary>"
            parts.append(f"<details open>{summary}{MessageDiagram(self.first_fault).drawing()}</details>")
        if has_runs:
            parts.append(viewer_script())
        return "".join(parts)


def _cells(row: CrashRow) -> tuple[str, str, str]:
    return row.moment, row.result, "✗ failed" if row.has_failed else "✗ differs" if row.is_fault else "✓ same"


def _columns(cells: Sequence[str]) -> str:
    return " ".join(f"<span>{escape(cell)}</span>" for cell in cells)


def _row(row: CrashRow) -> str:
    classes = f"lab-crash{' lab-fault' * row.is_fault}"
    columns = _columns(_cells(row))
    if row.record is None:
        return f'<div class="{classes}">{columns}</div>'
    viewer = RunViewer(recording_of(row.record, sentence=""), listing=MessageDiagram(row.record).text())
    return f'<details><summary class="{classes}">{columns}</summary>{viewer.html(with_script=False)}</details>'
