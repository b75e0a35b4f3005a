"""Render a recording as self-contained HTML, which works in a notebook, in a saved file and in the book."""

from __future__ import annotations

import functools
import json
import zlib
from html import escape

from labsupport.node.verdict import Verdict
from labsupport.view.cards import CSS, Card, folded_run, prose
from labsupport.view.looks import GREY, NO_MATH, ORANGE
from labsupport.view.player import CONTROLS, sources
from labsupport.view.run import diagram
from labsupport.view.run.real_run import recording_of
from labsupport.view.run.recording import Recording, pack
from labsupport.view.spacetime.svg import LOOK

TITLE = "The failing run"
PASSING_TITLE = "The run"
SCRIPTS = ("model.js", "timeline.js", "messages.js", "logs.js", "variables.js", "handler.js", "viewer.js")
WITHOUT_SCRIPTS = "To explore the other steps, trust this notebook or run the cell again. The viewer needs JavaScript."


class RunViewer(Card):
    """The interactive view of a recorded run. Without scripts, it lists the events of the opening step.

    Args:
        run: The recording.
        debug_arguments: The source of the arguments of `debug` for this run, except for the step.
        listing: The text to show instead of the opening step.
    """

    def __init__(self, run: Recording, debug_arguments: str = "", listing: str = "") -> None:
        self.run = run
        self.debug_arguments = debug_arguments
        self.listing = listing
        self.title = TITLE if run.sentence else PASSING_TITLE

    @classmethod
    def of(cls, verdict: Verdict) -> RunViewer | None:
        """Return the viewer of a verdict's test case on real servers, or None if the verdict has no record."""
        if verdict.record is None:
            return None
        run = recording_of(verdict.record, sentence="" if verdict else verdict.summary)
        return cls(run, listing="\n".join(verdict.evidence))

    def text(self) -> str:
        if self.listing:
            return self.listing
        run = self.run
        step = run.steps[run.opening]
        heading = f"{self.title}: step {run.earlier + run.opening + 1}, at {step.at_s:.4f} s"
        return "\n  ".join([heading, *(sentence for sentence, _ in step.events)])

    def html(self, with_script: bool = True) -> str:
        """Return the viewer as HTML. Several viewers of one output can omit their script, and share `viewer_script`."""
        tag, _ = _element()
        script = viewer_script() if with_script else ""
        return (
            f'<div class="lab-run {NO_MATH}"><{tag} data-run="{self.run.pack()}" '
            f'data-diagram="{pack(diagram.content(self.run))}" '
            f'data-title="{self.title}" data-debug="{escape(self.debug_arguments)}">'
            f"<pre>{escape(self.text())}</pre><p>{WITHOUT_SCRIPTS}</p></{tag}>{script}</div>"
        )

    def page(self) -> str:
        content = f"{folded_run(self.html())}<script>{sources('run/join_card.js')}</script>"
        return f'{CSS}<div class="lab-card" style="--lab-accent:{ORANGE}">{content}</div>'


class NoRecording(Card):
    """A notice in place of the viewer, which gives the reason why a run cannot be shown."""

    accent = GREY

    def __init__(self, reason: str) -> None:
        self.reason = reason

    def text(self) -> str:
        return f"The failing run cannot be rewound, because {self.reason}."

    def html(self) -> str:
        return f"<p>{prose(self.text())}</p>"


def viewer_script() -> str:
    """Return the script element that makes all viewers on a page interactive."""
    _, script = _element()
    return f"<script>{script}</script>"


@functools.cache
def _element() -> tuple[str, str]:
    """Return the name of the viewer's custom element, and the script that defines it.

    The name depends on the code, because one page can hold outputs that different versions of the course have saved.
    """
    style = sources("spacetime/spacetime.css", "player/controls.css", "run/viewer.css")
    scripts = sources(*CONTROLS, "spacetime/diagram.js", *(f"run/{name}" for name in SCRIPTS))
    code = f"const STYLE = {json.dumps(style)};\nconst LOOK = {json.dumps(LOOK)};\n{scripts}"
    tag = f"lab-run-{zlib.crc32(code.encode()):08x}"
    definition = f'customElements.define("{tag}", RunViewer);'
    return tag, f'(() => {{ "use strict";\nif (customElements.get("{tag}")) return;\n{code}\n{definition}\n}})();'
