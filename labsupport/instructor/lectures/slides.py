"""Arrange a lesson's cells as the slides of its lecture, in a notebook with slide metadata.

A cell that has one of Jupyter's slide types is treated as that type says. Of the other cells, the title, the figures,
the predictions, the demonstration and the summary become slides. Each remaining paragraph becomes a speaker's note of
a slide in its section, or of the preceding slide if the section has none. The slides keep the lesson's order,
except that *Going further* comes before the summary, and its slides' titles mark it as optional.

A poll reveals its answer on its own slide, unless a demonstration stands between its `predict` and its `saw`. The
answer then follows that demonstration, so the order is always vote, demonstration, answer.
"""

from __future__ import annotations

import dataclasses
import itertools
import math
import re
from collections.abc import Callable, Iterator, Sequence

import nbformat
from nbformat import NotebookNode
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from labsupport.documents import conversion
from labsupport.instructor.lectures import blocks, demonstration, live, polls
from labsupport.instructor.lectures.blocks import Block

# These sections, cells and paragraphs are for a learner who works through the notebook.
OMITTED_SECTION = re.compile(
    r"Exercise \d|Activity:|(Your predictions|Key terms|Review questions|Further reading|Clean up|Going further)$"
)
OMITTED_CELL = re.compile(r"(sitting-\d+|going-further-cleanup-text)$")
OMITTED_PARAGRAPH = ("*Time:*", "*Builds on:*", "*Before you start:*", "*To run this notebook", "**Try ")
PROJECTED = ("slide", "subslide", "fragment")
SUMMARY_CHARACTERS = 800  # A longer summary is divided among several slides.
CUE = "*Vote first. Then we run the experiment in the notebook.*"
CLEAN_UP = "from labsupport import clean_up\n\nclean_up()"


@dataclasses.dataclass
class Part:
    """A slide, or a fragment that is revealed on the preceding slide.

    `is_answer` collapses it in the notebook, which the class sees during the demonstration.
    """

    paragraphs: list[str]
    slide_type: str = "slide"
    code: Block | None = None
    notes: list[str] = dataclasses.field(default_factory=list)
    is_answer: bool = False


def lecture(solved: str, warn: Callable[[str], None]) -> NotebookNode:
    """Return the lecture for a solved notebook, which is JSON text. Call `warn` for each part that is missing."""
    lesson, optional = _with_summary_last(list(blocks.split(solved)))
    demo = demonstration.cells(lesson, warn)
    first_shown = next((index for index, block in enumerate(demo) if demonstration.SHOWN in block.tags), 0)
    lesson = list(live.arranged(_without_repeated_figures(lesson), demo))
    parts = _parts(lesson, polls.find(lesson, warn), demo[first_shown:], optional)

    cells = [cell for number, part in enumerate(parts, start=1) for cell in _cells(part, f"lecture-{number}")]
    if first_shown:
        heading = _markdown(
            "lecture-setup", "skip", ["## Before the lecture", "Run these cells for the demonstration."]
        )
        cells = [heading, *map(_code, demo[:first_shown]), *cells]
    if demo:
        cells.append(_markdown("lecture-end", "skip", ["## After the lecture"]))
        cells.append(new_code_cell(CLEAN_UP, id="lecture-cleanup", metadata={"slideshow": {"slide_type": "skip"}}))
    metadata = {key: conversion.NOTEBOOK_METADATA[key] for key in ("kernelspec", "language_info")}
    return nbformat.from_dict(new_notebook(cells=cells, metadata=metadata))


def _with_summary_last(lesson: list[Block]) -> tuple[list[Block], list[Block]]:
    """Return the blocks in the lecture's order, and those of *Going further*."""
    headings = [block.heading for block in lesson]
    try:
        summary = headings.index("Summary")
        further = headings.index("Going further", summary)
    except ValueError:
        return lesson, []
    return [*lesson[:summary], *lesson[further:], *lesson[summary:further]], lesson[further:]


def _without_repeated_figures(lesson: Sequence[Block]) -> list[Block]:
    """Leave out the figures that a cell with a slide type already projects, and their captions."""
    projected = {image for block in lesson if block.slide_type in PROJECTED for image in block.images}
    repeated = [block for block in lesson if block.images and block.images <= projected and not block.slide_type]
    repeated += [block for previous, block in itertools.pairwise(lesson) if previous in repeated and block.is_caption]
    return [block for block in lesson if block not in repeated]


def _sections(lesson: Sequence[Block]) -> Iterator[tuple[str, list[Block]]]:
    """Yield the title of each section, with its code cells and the paragraphs that suit a lecture."""
    title = ""
    section: list[Block] = []
    for block in lesson:
        is_within_slide = "instructor-only" in block.tags or (section and _continues(block, section[-1]))
        if block.heading and not is_within_slide:
            if title or any(not one.is_code for one in section):
                yield title, section
                section = []
            title = block.heading
            section += [block] if block.slide_type in PROJECTED else []
        elif block.is_code or _suits_a_lecture(block, title):
            section.append(block)
    yield title, section


def _suits_a_lecture(block: Block, title: str) -> bool:
    if block.slide_type:
        return block.slide_type != "skip"
    in_omitted_part = OMITTED_SECTION.match(title) or OMITTED_CELL.match(block.cell_id)
    return block.is_figure or block.is_caption or not (in_omitted_part or block.text.startswith(OMITTED_PARAGRAPH))


def _parts(
    lesson: Sequence[Block], questions: Sequence[polls.Poll], demo: Sequence[Block], optional: Sequence[Block]
) -> list[Part]:
    parts: list[Part] = []
    for title, section in _sections(lesson):
        opens_with_slide = title and any(
            block.heading == title for block in section if "instructor-only" not in block.tags
        )
        if (not parts or title == "Summary") and not opens_with_slide:
            # The cell that opens such a section becomes its slides, and any further cells are treated as usual.
            text = [block for block in section if not block.is_code]
            opening = [block for block in text if block.cell_id == text[0].cell_id and not block.slide_type]
            paragraphs = [block.text for block in opening]
            parts += _summary(paragraphs) if parts else [_title_slide(title, paragraphs)]
            section = [block for block in section if block not in opening]
        own, prose = _section(title, section, questions, demo)
        if any(block in optional for block in section):
            for part in own:
                if part.paragraphs and blocks.HEADING.fullmatch(part.paragraphs[0]):
                    part.paragraphs[0] += " (optional)"
        parts += own
        if prose:
            parts[-1].notes += prose if own else [f"**{title}**", *prose]
    return parts


def _section(
    title: str, section: Sequence[Block], questions: Sequence[polls.Poll], demo: Sequence[Block]
) -> tuple[list[Part], list[str]]:
    """Return the slides and fragments of one section, and the prose that follows the last of them."""
    parts: list[Part] = []
    prose: list[str] = []
    for previous, block in zip([None, *section], section, strict=False):
        if previous and _continues(block, previous):
            parts[-1].paragraphs.append(block.text)
        elif new := list(_parts_of(block, title, questions, demo)):
            if (
                new[0].code
                and new[0].paragraphs
                and not block.slide_type
                and previous
                and prose[-1:] == [previous.text]
            ):
                new[0].paragraphs.append(prose.pop())  # The paragraph above a cell introduces it.
            follows_result = parts and (parts[-1].code or parts[-1].is_answer) and block.slide_type == "fragment"
            if (follows_result and not block.is_code) or block.cell_id == blocks.EXPLANATION:
                new[0].is_answer = True  # It states the demonstration's result.
            new[0].notes += prose
            prose = []
            parts += new
        elif block.slide_type == "notes":
            (parts[-1].notes if parts and not prose else prose).append(_as_markdown(block))
        elif not block.is_code:
            prose.append(block.text)
    return parts, prose


def _continues(block: Block, previous: Block) -> bool:
    """Return whether a paragraph belongs to the slide or fragment that shows the previous one."""
    if block.slide_type or previous.slide_type:
        return block.slide_type in PROJECTED and block.cell_id == previous.cell_id
    return block.is_caption and previous.is_figure


def _parts_of(block: Block, title: str, questions: Sequence[polls.Poll], demo: Sequence[Block]) -> Iterator[Part]:
    slide_type = block.slide_type or "slide"

    def heading(text: str) -> list[str]:
        return [f"## {text}"] if slide_type in ("slide", "subslide") and not block.heading else []

    asked = [poll for poll in questions if poll.asked_in is block]
    for poll in asked:
        notes = [f"Key: {poll.key}"] if poll.key else []
        paragraphs = [*heading(f"Poll: {title}"), *poll.context, poll.question, poll.options]
        if poll.awaited(demo):
            yield Part([*paragraphs, CUE], slide_type, notes=notes)
        else:
            yield Part(paragraphs, slide_type, notes=notes)
            yield from _answer(poll)
    if block in demo:
        if block.slide_type or (demonstration.SHOWN in block.tags and block.cell_id != blocks.CONTROLS):
            yield Part(heading(f"Demonstration: {title}"), slide_type, code=block)
        else:
            yield Part([], "skip", code=block)  # The class need not read a prerequisite, or the code of widgets.
    elif not asked and (block.slide_type in PROJECTED or (block.is_figure and not block.slide_type)):
        yield Part([*heading(title), _as_markdown(block)], slide_type)
    for poll in questions:
        if poll.awaited(demo) is block and (answer := _answer(poll)):
            yield Part(["## Back to the poll", poll.question, poll.options])
            yield from answer


def _answer(poll: polls.Poll) -> list[Part]:
    """Return the fragment that reveals a poll's key and its reason, if the lesson gives either."""
    answer = "  \n".join(filter(None, [poll.key, poll.explanation]))
    return [Part([f"Answer: {answer}"], "fragment", is_answer=True)] if answer else []


def _as_markdown(block: Block) -> str:
    """Return a block as text. Only the demonstration's code can run, because other cells lack their prerequisites."""
    if block.heading and block.text.startswith("###"):
        return f"## {block.heading}"
    return f"````python\n{block.text}\n````" if block.is_code else block.text


def _title_slide(title: str, paragraphs: list[str]) -> Part:
    """Return a slide that ends with the list of objectives, and has any further paragraphs as its notes."""
    end = next((number for number, text in enumerate(paragraphs, start=1) if text.startswith("- ")), len(paragraphs))
    return Part([f"# {title}", *paragraphs[:end]], notes=paragraphs[end:])


def _summary(paragraphs: Sequence[str]) -> list[Part]:
    items = [item for paragraph in paragraphs for item in re.split(r"\n(?=- )", paragraph)]
    count = min(len(items), math.ceil(sum(map(len, items)) / SUMMARY_CHARACTERS))
    shares = [items[len(items) * index // count : len(items) * (index + 1) // count] for index in range(count)]
    return [Part(["## Summary", *share]) for share in shares]


def _cells(part: Part, cell_id: str) -> Iterator[NotebookNode]:
    if part.is_answer:
        answer = _markdown(cell_id, part.slide_type, _collapsed("Answer", part.paragraphs))
        answer.metadata.tags = ["answer"]
        yield answer
    elif part.paragraphs:
        yield _markdown(cell_id, part.slide_type, part.paragraphs)
    if part.code:
        yield _code(part.code, "-" if part.paragraphs else part.slide_type)
    if part.notes:
        yield _markdown(f"{cell_id}-notes", "notes", _collapsed("Speaker's notes", part.notes))


def _collapsed(label: str, paragraphs: Sequence[str]) -> list[str]:
    """Put paragraphs in a closed box. Collapsing their cell would not last, because running it expands it."""
    return [f"<details><summary>{label}</summary>", *paragraphs, "</details>"]


def _markdown(cell_id: str, slide_type: str, paragraphs: Sequence[str]) -> NotebookNode:
    return new_markdown_cell("\n\n".join(paragraphs), id=cell_id, metadata={"slideshow": {"slide_type": slide_type}})


def _code(block: Block, slide_type: str = "skip") -> NotebookNode:
    return new_code_cell(block.text, id=block.cell_id, metadata={"slideshow": {"slide_type": slide_type}})
