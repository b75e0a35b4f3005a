"""Adapt a recorded lesson for a reader who cannot run its cells.

The result is a notebook that myst-nb renders. A cell's tags become CSS classes with the prefix `tag_`, which book.css
and book.js use. A cell tagged `awaits-NAME` keeps its output hidden until the reader has answered the prediction NAME.
"""

from __future__ import annotations

import copy
import re

import nbformat

from labsupport.checks.exercise import Lesson
from labsupport.instructor.site.book import wording
from labsupport.instructor.site.book.scripts import SharedScripts
from labsupport.instructor.site.predictions import PREDICT, SAW

RECORDING_KIND = re.compile(r'<div class="lab-recording" data-kind="(\w+)"')
STYLE_ELEMENT = re.compile(r"<style>.*?</style>", re.DOTALL)
CELL_SETTINGS = {
    "code_prompt_show": "Show the helper code",
    "code_prompt_hide": "Hide the helper code",
    "image": {"alt": "The chart that the code above draws. The text below describes it."},
}


def browser_url(lesson: Lesson) -> str:
    """Return the URL that opens a lesson in the browser edition, relative to the site's root."""
    return f"lab/lab/index.html?path={lesson.notebook}.ipynb"


def adapt(
    lesson: Lesson, recording: nbformat.NotebookNode, scripts: SharedScripts, browser_edition: bool
) -> nbformat.NotebookNode:
    """Return a copy of a recorded notebook, adapted to be a page of the book."""
    notebook = copy.deepcopy(recording)
    root = "../" * (1 + lesson.notebook.count("/"))  # This leads from the page to the site's root.
    url = root + browser_url(lesson) if browser_edition else None
    code_cells = [cell for cell in notebook.cells if cell.cell_type == "code"]
    for cell in code_cells:
        _adapt_code(cell)
    _tag_predictions(code_cells)
    _adapt_html_outputs(code_cells, scripts, root, url)

    cells = []
    exercise_url = url
    for cell in notebook.cells:
        if cell.cell_type == "markdown":
            cell.source = wording.for_readers(lesson.number, cell.source)
            if url and ("**Goal.**" in cell.source or cell.source.startswith("## Task ")):
                exercise_url = f"{url}&cell={cell.id}"
        cells.append(cell)
        if "check" in cell.metadata.get("tags", []):
            cells.append(nbformat.v4.new_markdown_cell(_check_note(lesson, cell, exercise_url)))
        elif "practice" in cell.metadata.get("tags", []):
            cells.append(nbformat.v4.new_markdown_cell(wording.practice_note(url and f"{url}&cell={cell.id}")))
    cells.insert(1, nbformat.v4.new_markdown_cell(wording.banner(url)))
    notebook.cells = cells
    return notebook


def _check_note(lesson: Lesson, cell: nbformat.NotebookNode, url: str | None) -> str:
    """Return the note for a check cell. It links to the browser edition only if the check can run there."""
    exercises = [exercise for exercise in lesson.exercises if f'"{exercise.id}"' in cell.source]
    return wording.check_note(None if any(exercise.needs_servers for exercise in exercises) else url)


def _adapt_code(cell: nbformat.NotebookNode) -> None:
    tags = cell.metadata.setdefault("tags", [])
    cell.metadata["mystnb"] = nbformat.from_dict(CELL_SETTINGS)
    is_collapsed = cell.metadata.pop("jupyter", {}).get("source_hidden", False)
    if cell.source.startswith("what_you_saw("):
        tags += ["remove-input", "all-predictions"]
    elif PREDICT.search(cell.source) or SAW.search(cell.source):
        tags.append("remove-input")  # The source gives the answer away.
    elif is_collapsed:
        tags.append("hide-input")
    if cell.source.endswith("progress()"):
        # The progress table would only report that the recorded run passed no checks.
        cell.outputs = [output for output in cell.outputs if output.output_type != "execute_result"]


def _tag_predictions(code_cells: list[nbformat.NotebookNode]) -> None:
    """Tag the cells from each prediction's experiment to its result, so that their outputs wait for an answer."""
    asked_at = {}
    for index, cell in enumerate(code_cells):
        if asked := PREDICT.search(cell.source):
            asked_at[asked[1]] = index
        elif (seen := SAW.search(cell.source)) and seen[1] in asked_at:
            cell.metadata.tags += ["result", f"result-of-{seen[1]}"]
            for waiting in code_cells[asked_at[seen[1]] + 1 : index + 1]:
                if waiting.outputs and not PREDICT.search(waiting.source):
                    waiting.metadata.tags += ["concealed", f"awaits-{seen[1]}"]


def _adapt_html_outputs(
    code_cells: list[nbformat.NotebookNode], scripts: SharedScripts, root: str, url: str | None
) -> None:
    """Label each recording, and keep only one instance of each script and each style sheet that the outputs repeat."""
    seen_styles: set[str] = set()

    def first_only(style: re.Match[str]) -> str:
        is_new = style[0] not in seen_styles
        seen_styles.add(style[0])
        return style[0] if is_new else ""

    for cell in code_cells:
        for output in cell.outputs:
            if markup := output.get("data", {}).get("text/html"):
                markup = STYLE_ELEMENT.sub(first_only, scripts.extract(markup, root))
                recording = RECORDING_KIND.search(markup)
                output.data["text/html"] = (wording.recording_note(recording[1], url) if recording else "") + markup
