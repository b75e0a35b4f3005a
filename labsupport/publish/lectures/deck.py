"""Export a lecture notebook with nbconvert, as reveal.js slides for a 16:9 projector."""

from __future__ import annotations

import functools
from pathlib import Path

from nbconvert import SlidesExporter
from nbformat import NotebookNode

TEMPLATE = Path(__file__).with_name("deck.html.j2")


def html(notebook: NotebookNode, path: Path) -> str:
    """Return the deck of the notebook that is stored at `path`, with its figures embedded."""
    lessons = path.parent.with_name("lessons")  # nbconvert embeds only the images below the folder that it is given.
    page, _ = _exporter().from_notebook_node(notebook, {"metadata": {"name": path.stem, "path": str(lessons)}})
    return page


@functools.cache
def _exporter() -> SlidesExporter:
    return SlidesExporter(
        raw_template=TEMPLATE.read_text("utf-8"),
        embed_images=True,
        exclude_input_prompt=True,
        exclude_anchor_links=True,
        exclude_output=True,  # A rehearsal's output would give the demonstration's result away.
        reveal_width="1280",
        reveal_height="720",
        reveal_number="c/t",
        reveal_transition="none",
    )
