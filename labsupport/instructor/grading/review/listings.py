"""Render what the reviewer reads: an answer's code with line numbers, an exercise's statement and its solution."""

from __future__ import annotations

import functools
import json
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

from markdown_it import MarkdownIt
from markupsafe import Markup, escape

from labsupport.checks.exercise import Exercise
from labsupport.documents import conversion
from labsupport.instructor.grading.reports.highlighting import numbered
from labsupport.lessons import catalogue
from labsupport.questions.question import call_in, ends_at, is_written
from labsupport.submissions.attempts import Part

LEADING_BLANK_LINES = re.compile(r"\A(?:[ \t]*\n)+")


class Task(NamedTuple):
    """An exercise's statement and its reference solution as HTML. Each is empty if this copy of the course lacks it."""

    statement: str
    solution: str


def cells(code: str, parts: Sequence[Part]) -> list[str]:
    """Split an answer into its cells, whose lines a traceback counts separately. A Python file stays whole."""
    found = []
    rest = f"{code}\n\n"
    for _, source in parts:
        text = source.strip("\n")
        if text and rest.startswith(f"{text}\n\n"):
            found.append(LEADING_BLANK_LINES.sub("", text))  # IPython does not count these lines.
            rest = rest[len(text) + 2 :]
    return [code] if rest else found


@functools.cache
def task(exercise_id: str) -> Task:
    """Return the statement and the reference solution of an exercise."""
    for lesson in catalogue.assignable():
        for exercise in (one for one in lesson.exercises if one.id == exercise_id):
            path = catalogue.notebook_folder(lesson) / f"{lesson.notebook}.ipynb"
            notebook = json.loads(conversion.unedited(lesson) or path.read_bytes())
            if is_written(exercise):
                return _written_task(exercise, notebook["cells"], catalogue.solved_notebook(lesson))
            statement = _markdown().render(_statement(notebook["cells"], exercise.id, exercise.call))
            solution = catalogue.solution_of(exercise)
            return Task(Markup(statement), solution and numbered(solution))
    return Task("", "")


def _written_task(exercise: Exercise, given: Sequence[dict[str, Any]], solved: Path) -> Task:
    """Return the last text up to a written answer's cell, and that cell with its solution and mark scheme."""
    end = [ends_at(exercise, cell) for cell in given].index(True)
    texts = ["".join(cell["source"]) for cell in given[: end + 1] if cell["cell_type"] != "code"]
    statement = next(filter(None, (text.replace(conversion.TEXT_STUB, "").strip() for text in reversed(texts))), "")
    own = json.loads(catalogue.solved_text(solved))["cells"] if solved.is_file() else []
    solution = "".join(line for cell in own if ends_at(exercise, cell) for line in cell["source"])
    shown = solution and Markup('<div class="written"><p>{}</p></div>').format(solution)
    return Task(Markup(_markdown().render(statement)), shown)


def _statement(notebook: Sequence[dict[str, Any]], exercise_id: str, call: str) -> str:
    """Return the last text before an exercise's check that offers its hints, or else the one before its cell."""
    latest = before_cell = with_hints = ""
    for cell in notebook:
        source = "".join(cell["source"])
        if cell["cell_type"] == "markdown":
            latest = source
            with_hints = source if f'hint("{exercise_id}")' in source else with_hints
        elif "exercise" in cell["metadata"].get("tags", ()):
            before_cell = latest
        elif call_in(source) == call:
            break
    return with_hints or before_cell


@functools.cache
def _markdown() -> MarkdownIt:
    """Return a renderer that reduces figures and links to their text, because the review serves no lessons."""
    markdown = MarkdownIt().enable("table")
    markdown.add_render_rule("image", lambda _, tokens, index, *rest: str(escape(tokens[index].content)))
    for rule in ("link_open", "link_close"):
        markdown.add_render_rule(rule, lambda *_: "")
    return markdown
