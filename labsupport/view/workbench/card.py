"""Provide the frame that the workbench's results share with the result of a check."""

from __future__ import annotations

from collections.abc import Sequence

from labsupport.view.cards import CSS, RESULT_CSS, Card, prose
from labsupport.view.looks import NO_MATH
from labsupport.view.player import sources


class WorkbenchCard(Card):
    """A framed card with `notes`, which say what it leaves out."""

    notes: Sequence[str]

    def _notes_html(self) -> str:
        return "".join(f'<p class="lab-note">{prose(note)}</p>' for note in self.notes)

    def page(self) -> str:
        style = f"{CSS}{RESULT_CSS}<style>{sources('workbench/workbench.css')}</style>"
        attributes = f'class="lab-card lab-result lab-workbench {NO_MATH}" style="--lab-accent:{self.accent}"'
        return f"{style}<div {attributes}>{self.html()}</div>"
