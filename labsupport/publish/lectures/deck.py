"""Export a lecture notebook with nbconvert, as reveal.js slides for a 16:9 projector."""

from __future__ import annotations

import copy
import functools
import re
from pathlib import Path

from nbconvert import SlidesExporter
from nbformat import NotebookNode

from labsupport.errors import LearnerError

TEMPLATE = Path(__file__).with_name("deck.html.j2")
# The notebook hides answers and notes from the class in these boxes, which a deck does not need.
BOX = re.compile(r"\A<details><summary>.*?</summary>(.*)</details>", re.DOTALL)


def html(notebook: NotebookNode, path: Path) -> str:
    """Return the deck of the notebook that is stored at `path`, with its figures embedded."""
    notebook = copy.deepcopy(notebook)
    for cell in notebook.cells:
        cell.source = BOX.sub(r"\1", cell.source)
    notebook.cells = [cell for cell in notebook.cells if cell.source.strip()]
    if all(cell.metadata.get("slideshow", {}).get("slide_type") in ("notes", "skip") for cell in notebook.cells):
        raise LearnerError(f"{path} has no slide.", do="add one, or rename the file to get a new lecture")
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
