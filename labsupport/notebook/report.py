"""Save the results of ``labsupport check`` as one web page that needs neither a kernel nor a network."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable, Sequence
from html import escape
from pathlib import Path

from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.notebook import debugger
from labsupport.notebook.answer_file import AnswerFile
from labsupport.notebook.attempt import ASK_FOR_REPORT
from labsupport.view.cards import Card, VerdictCard
from labsupport.view.run.viewer import NoRecording

# An earlier report is recognized by this beginning.
HEAD = (
    '<!doctype html><html lang="en"><meta charset="utf-8">'
    '<meta name="viewport" content="width=device-width,initial-scale=1"><meta name="color-scheme" content="light dark">'
    "<style>main{max-width:1360px;margin:auto;font:14px system-ui,sans-serif;"
    "--jp-layout-color0:Canvas;--jp-layout-color1:Canvas;--jp-ui-font-color1:CanvasText}</style>"
)


def require_replaceable(target: Path) -> None:
    """Raise `LearnerError` unless `target` is a new or empty file, or an earlier report."""
    try:
        old = target.read_bytes() if target.is_file() else b""
    except OSError as error:
        raise LearnerError(f"{target} cannot be read: {error.strerror}.", do="pass another path to --report") from None
    if target.suffix in (".py", ".ipynb") or (old and not old.startswith(HEAD.encode())):
        raise LearnerError(
            f"The report was not written to {target}, because it could replace your work.",
            do="pass the name of a new web page or of an earlier report, as in --report run.html",
        )


def write(target: Path, answer_path: Path, cards: Sequence[VerdictCard]) -> None:
    """Write the verdicts about a file to `target`, each with the viewer of its failing run, if it has one."""
    require_replaceable(target)
    file = AnswerFile(answer_path)
    parts: list[Card] = []
    for card in cards:
        last = card if card.production is None else card.production
        exercise = catalogue.find(last.verdict.exercise)
        view = debugger.view_failure(exercise, last.verdict, file.answer(exercise.takes))
        shown = _for_report(last, last.viewer if isinstance(view, NoRecording) else view or last.viewer)
        parts.append(shown if last is card else dataclasses.replace(_for_report(card), production=shown))
        if isinstance(view, NoRecording):
            parts.append(view)
    try:
        target.write_text(page(answer_path.name, parts), "utf-8", errors="backslashreplace")
    except OSError as error:
        raise LearnerError(f"{target} was not written: {error.strerror}.", do="pass another path to --report") from None


def _for_report(card: VerdictCard, viewer: Card | None = None) -> VerdictCard:
    remarks = [remark for remark in card.remarks if remark != ASK_FOR_REPORT]
    # An instructor may send the report to a learner, so it leaves out the reference solution.
    return dataclasses.replace(card, solution="", remarks=remarks, production=None, viewer=viewer, is_run_open=True)


def page(title: str, cards: Iterable[Card]) -> str:
    """Return an HTML document that shows the cards in the reader's color scheme."""
    return f"{HEAD}<title>{escape(title)}</title><main>{''.join(card.page() for card in cards)}</main></html>"
