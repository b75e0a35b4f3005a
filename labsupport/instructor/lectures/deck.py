"""Export a lecture notebook with nbconvert, as reveal.js slides for a 16:9 projector."""

from __future__ import annotations

import copy
import functools
import re
from pathlib import Path

from nbconvert import SlidesExporter
from nbformat import NotebookNode

from labsupport.documents.versions import slide_type_of
from labsupport.errors import LearnerError
from labsupport.instructor.lectures.scripts import MATHJAX, REVEAL, Scripts

TEMPLATE = Path(__file__).with_name("deck.html.j2")
# The notebook hides answers and notes from the class in these boxes, which a deck does not need.
BOX = re.compile(r"\A<details><summary>.*?</summary>(.*)</details>", re.DOTALL)
CODE = re.compile(r"(`+).*?\1", re.DOTALL)
FORMULA = re.compile(r"\$[^$]+\$|\\begin\{|\\\\[(\[]")


def html(notebook: NotebookNode, path: Path, scripts: Scripts) -> str:
    """Return the deck of the notebook that is stored at `path`, with its figures and scripts embedded."""
    notebook = copy.deepcopy(notebook)
    for cell in notebook.cells:
        cell.source = BOX.sub(r"\1", cell.source)
    notebook.cells = _notes_before_fragments([cell for cell in notebook.cells if cell.source.strip()])
    if all(slide_type_of(cell) in ("notes", "skip") for cell in notebook.cells):
        raise LearnerError(f"{path} has no slide.", do="add one, or rename the file to get a new lecture")
    lessons = path.parent.with_name("lessons")  # nbconvert embeds only the images below the folder that it is given.
    prose = [cell.source for cell in notebook.cells if cell.cell_type == "markdown"]
    stylesheet, *urls = scripts.urls(REVEAL)
    if any(FORMULA.search(CODE.sub("", text)) for text in prose):
        urls += scripts.urls(MATHJAX)
    resources = {
        "metadata": {"name": path.stem, "path": str(lessons)},
        "stylesheet": stylesheet,
        "scripts": urls,
        "has_mermaid": any("```mermaid" in text for text in prose),
    }
    page, _ = _exporter().from_notebook_node(notebook, resources)
    return page


def _notes_before_fragments(cells: list[NotebookNode]) -> list[NotebookNode]:
    """Move each slide's notes out of its last fragment, where the speaker would see them only after revealing it."""
    ordered: list[NotebookNode] = []
    fragments: list[NotebookNode] = []
    for cell in cells:
        if slide_type_of(cell) in ("slide", "subslide"):
            ordered += fragments
            fragments = []
        is_in_fragment = slide_type_of(cell) == "fragment" or (fragments and slide_type_of(cell) != "notes")
        (fragments if is_in_fragment else ordered).append(cell)
    return ordered + fragments


@functools.cache
def _exporter() -> SlidesExporter:
    return SlidesExporter(
        raw_template=TEMPLATE.read_text("utf-8"),
        embed_images=True,
        exclude_input_prompt=True,
        exclude_anchor_links=True,
        exclude_output=True,  # A rehearsal's output would give the demonstration's result away.
    )
