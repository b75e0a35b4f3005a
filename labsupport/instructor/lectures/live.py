"""Present a lesson's live experiment: its challenge, then its controls in the notebook, and then its explanation."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Sequence

from labsupport.instructor.lectures.blocks import CHALLENGE, CONTROLS, EXPLANATION, Block


def arranged(lesson: Sequence[Block], demo: Sequence[Block]) -> Iterator[Block]:
    """Yield the lesson with the experiment's text as two slides, or without it if the lecture does not run it.

    A cell that has a slide type stays as it is.
    """
    is_demonstrated = any(block.cell_id == CONTROLS for block in demo)
    for previous, block in zip([None, *lesson], lesson, strict=False):
        if block.cell_id not in (CHALLENGE, EXPLANATION) or block.slide_type:
            yield block
        elif is_demonstrated:
            opens_cell = previous is None or previous.cell_id != block.cell_id
            if opens_cell:
                yield _on_slide(block, f"## {_title(block)}")
            if not (opens_cell and block.heading):
                yield _on_slide(block, block.text)


def _title(first: Block) -> str:
    if first.cell_id == EXPLANATION:
        return "What happens, and why"
    subject = first.heading.removeprefix("Your turn").lstrip(": ") or "a live experiment"
    return f"Demonstration: {subject[0].upper()}{subject[1:]}"


def _on_slide(block: Block, text: str) -> Block:
    # Like any slide that was written for the lecture, it starts no section of the lesson.
    metadata = {"tags": ["instructor-only"], "slideshow": {"slide_type": "slide"}}
    return dataclasses.replace(block, text=text, metadata=metadata)
