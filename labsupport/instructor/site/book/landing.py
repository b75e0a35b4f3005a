"""Write the book's landing page, which introduces the course with outputs from its recorded lessons."""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Sequence
from pathlib import Path

import jinja2
import nbformat
from markdown_it import MarkdownIt

from labsupport.checks.exercise import Lesson
from labsupport.instructor.site.book import broken_rafts, download, lesson_page
from labsupport.instructor.site.book.scripts import SharedScripts
from labsupport.lessons import catalogue

TITLE = "Building distributed systems in Python"
QUESTION = re.compile(r"^\*\*The question:\*\* (.+)$", re.MULTILINE)
# The page shows the outputs of these cells, each given as (lesson number, cell ID), if their lessons are in the site.
EXHIBITS = {"failover": ("00", "panel")}


@dataclasses.dataclass(frozen=True)
class Entry:
    """One lesson in the landing page's list. `question` is the lesson's opening question, as HTML."""

    lesson: Lesson
    question: str


def page(
    recordings: Sequence[tuple[Lesson, nbformat.NotebookNode]],
    manual: Sequence[str],
    scripts: SharedScripts,
    browser_edition: bool,
    unpacked: str,
) -> str:
    """Return the landing page as MyST Markdown. It also defines the book's table of contents.

    Args:
        recordings: The lessons of the site, with their recorded notebooks.
        manual: The names of the manual's pages, without their suffix.
        scripts: The store for the scripts of the outputs that the page shows.
        browser_edition: Whether to link to the browser edition.
        unpacked: The name of the folder to which the download unpacks.
    """
    outputs = {
        (lesson.number, cell.id): "".join(output.get("data", {}).get("text/html", "") for output in cell.outputs)
        for lesson, notebook in recordings
        for cell in notebook.cells
        if cell.cell_type == "code"
    }
    lessons = [(lesson, notebook) for lesson, notebook in recordings if lesson not in catalogue.UNGRADED]
    first_lesson, _ = lessons[0]
    loader = jinja2.FileSystemLoader(Path(__file__).with_name("templates"))
    environment = jinja2.Environment(loader=loader, autoescape=True, undefined=jinja2.StrictUndefined)
    return environment.get_template("landing.md.jinja").render(
        title=TITLE,
        entries=[Entry(lesson, _question(notebook)) for lesson, notebook in lessons],
        tour=[lesson for lesson, _ in recordings if lesson in catalogue.TOUR],
        pages=[lesson.notebook for lesson, _ in recordings if lesson not in catalogue.TOUR],
        exercises=sum(len(lesson.exercises) for lesson, _ in lessons),
        exhibits={name: scripts.extract(outputs.get(cell, ""), root="") for name, cell in EXHIBITS.items()},
        browser_url=lesson_page.browser_url(first_lesson) if browser_edition else None,
        bugs=[(bug, scripts.extract(broken_rafts.view(bug).html(), root="")) for bug in broken_rafts.BUGS],
        download=download.instructions("", unpacked),
        manual=manual,
    )


def _question(notebook: nbformat.NotebookNode) -> str:
    """Return the question that opens a lesson as HTML, or "" if the lesson has none."""
    found = QUESTION.search(notebook.cells[0].source)
    return MarkdownIt().renderInline(found[1][0].upper() + found[1][1:]) if found else ""
