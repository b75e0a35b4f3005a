"""Show the state and the latest output of a background process."""

from __future__ import annotations

import dataclasses
from html import escape

from labsupport.node.text import cut, masked
from labsupport.view.cards import Card
from labsupport.view.looks import ORANGE

MAX_LINES = 20
MAX_LINE_LENGTH = 300


@dataclasses.dataclass(repr=False)
class ProcessCard(Card):
    """The card of a process. `error` is its traceback, or "" if it has none."""

    name: str
    state: str
    output: str
    error: str

    def __post_init__(self) -> None:
        if self.error:
            self.accent = ORANGE

    def text(self) -> str:
        return "\n  ".join([f"Process {self.name}: {self.state}", *self._lines()])

    def html(self) -> str:
        lines = escape("\n".join(self._lines()))
        return f"Process <b>{escape(self.name)}</b>: {escape(self.state)}" + (f"<pre>{lines}</pre>" if lines else "")

    def _lines(self) -> list[str]:
        lines = self.output.splitlines()
        notice = ["[Earlier lines are in the process's attribute output.]"] if len(lines) > MAX_LINES else []
        latest = [cut(masked(line[: 2 * MAX_LINE_LENGTH]), MAX_LINE_LENGTH) for line in lines[-MAX_LINES:]]
        return [*notice, *latest, *self.error.splitlines()]


class CardInWidget:
    """A card that a widget's callback displays. An ordinary output cannot be updated after its callback has ended."""

    def __init__(self, card: Card) -> None:
        from IPython.display import display
        from ipywidgets import HTML

        self._widget = HTML(card.page())
        self.display_id = True  # A cell that displays the process later needs a new ID.
        display(self._widget)

    def update(self, card: Card) -> None:
        self._widget.value = card.page()
