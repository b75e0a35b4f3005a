"""Adapt a lesson's text to the browser edition, where servers are recordings and work is stored in the browser."""

from __future__ import annotations

import copy

import nbformat

from labsupport.checks.exercise import Lesson
from labsupport.instructor.site.book.wording import RECORDED_PANEL, TOUR_OPENING

# The extension `guide` opens a link to "#site/PATH" as that page of the book, wherever the site is served.
INTRODUCTION = """\
> **This is the browser edition.** Python runs in your browser. The first cell that you run waits until Python has \
loaded, which can take a minute.
>
> - **Your work is saved only in this browser.** Safari can delete it after a week without a visit. \
*File ▸ Download* gives you a copy to keep or to submit.
> - A browser cannot start servers, so cells that need them show a **recording** of a real run. {exercises}
> - To stop a cell that does not end, choose *Kernel ▸ Restart Kernel*.
>
> [Back to the book](#site/lessons/{notebook}.html) · [Install the course](#site/docs/install.html)"""

# This has the structure of `book.wording.REWORDED`.
REWORDED = {
    "tour/1": {TOUR_OPENING: "It shows a recording, in which the code starts a real server and talks to it."},
    "00": {
        "We start three real etcd servers on your machine. If they are already running, `shared` reuses them.": (
            "Here is a recording of three real etcd servers starting."
        ),
        **RECORDED_PANEL,
    },
}


def adapt(lesson: Lesson, recording: nbformat.NotebookNode) -> nbformat.NotebookNode:
    """Return a copy of a notebook with an introduction to the browser edition."""
    notebook = copy.deepcopy(recording)
    for cell in notebook.cells:
        if cell.cell_type == "markdown":
            for original, reworded in REWORDED.get(lesson.number, {}).items():
                cell.source = cell.source.replace(original, reworded)
    unchecked = ", ".join(exercise.id for exercise in lesson.exercises if exercise.needs_servers)
    exercises = f"To check {unchecked}, install the course." if unchecked else "All checks of this lesson run here."
    text = INTRODUCTION.format(exercises=exercises, notebook=lesson.notebook)
    notebook.cells.insert(0, nbformat.v4.new_markdown_cell(text, id="browser-edition"))
    return notebook
