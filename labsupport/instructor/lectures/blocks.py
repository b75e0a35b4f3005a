"""Split a lesson into the paragraphs and code cells from which its lecture is made.

The text is converted as for learners, so a lecture contains no solution. A cell tagged ``instructor-only`` is included
only if it has a slide type other than Skip. That is how a lesson holds the slides that were written for its lecture.
"""

from __future__ import annotations

import dataclasses
import json
import re
from collections.abc import Iterator
from typing import Any

from labsupport.documents import conversion
from labsupport.documents.versions import slide_type_of, source_of

SLIDE_TYPES = ("slide", "subslide", "fragment", "notes", "skip")
# These are the IDs of a live experiment's cells.
CHALLENGE = "live-text"
CONTROLS = "live"
EXPLANATION = "live-why"
HEADING = re.compile(r"#{1,6} +(.*)")
COLLAPSED = re.compile(r"<details>.*?</details>", re.DOTALL)
BOX_MARKUP = re.compile(r"</?details>|<summary>.*?</summary>")
# A paragraph is a heading, or a run of other lines. A blank line inside a code fence does not end it.
PARAGRAPH = re.compile(r"^#{1,6} .*|(?:^ *```(?s:.*?)^ *```.*\n?|^(?!#{1,6} ).*\S.*\n?)+", re.MULTILINE)
LOCAL_LINK = re.compile(r"(?<![!\w\]])\[([^\[\]]+)\]\((?!\w+:)[^)\s]*\)")
LOCAL_IMAGE = re.compile(r"""(!\[.*?\]\(|<img [^>]*src=["'])(?!\w+:|/)""")


@dataclasses.dataclass(frozen=True, eq=False)
class Block:
    """A code cell, or one paragraph, list, table or heading of a Markdown cell.

    Attributes:
        cell_id: The ID of its cell.
        text: Its source, with the paths of images relative to the folder of the lectures.
        is_code: Whether it is a code cell.
        metadata: The metadata of its cell in the solved notebook.
    """

    cell_id: str
    text: str
    is_code: bool
    metadata: dict[str, Any]

    @property
    def tags(self) -> list[str]:
        return self.metadata.get("tags", [])

    @property
    def slide_type(self) -> str:
        """The slide type that was chosen for its cell in Jupyter, or ""."""
        return _slide_type(self.metadata)

    @property
    def heading(self) -> str:
        """The title of the section that this block starts, or "" if it is not a heading."""
        match = HEADING.fullmatch(self.text)
        return match[1] if match and not self.is_code else ""

    @property
    def is_figure(self) -> bool:
        return not self.is_code and self.text.startswith(("![", "<img "))

    @property
    def images(self) -> set[str]:
        """The addresses of the Markdown images in a figure."""
        return set(re.findall(r"\]\(([^)\s]+)", self.text)) if self.is_figure else set()

    @property
    def is_caption(self) -> bool:
        return not self.is_code and self.text.startswith("*Figure")


def split(solved: str) -> Iterator[Block]:
    """Yield the blocks of a solved notebook, given as JSON text, without its solutions and collapsed boxes."""
    conversion.learners_text(solved)  # A lesson that cannot be released gets no lecture either.
    notebook = json.loads(solved)
    metadata = {cell.get("id"): cell["metadata"] for cell in notebook["cells"]}
    for cell in notebook["cells"]:
        if _slide_type(cell["metadata"]) not in ("", "skip"):
            tags = conversion.tags_of(cell) - {"instructor-only"}
            cell["metadata"] = cell["metadata"] | {"tags": sorted(tags)}
    given = conversion.converted(json.dumps(notebook))["cells"]
    for cell in given:
        is_code = cell["cell_type"] == "code"
        for text in [source_of(cell)] if is_code else _paragraphs(cell):
            yield Block(cell["id"], text, is_code, metadata.get(cell["id"], {}))


def _slide_type(metadata: dict[str, Any]) -> str:
    chosen = slide_type_of({"metadata": metadata})
    return chosen if chosen in SLIDE_TYPES else ""


def _paragraphs(cell: dict[str, Any]) -> list[str]:
    markdown = (BOX_MARKUP if cell["id"] == EXPLANATION else COLLAPSED).sub("", source_of(cell))
    markdown = LOCAL_LINK.sub(r"\1", markdown)  # A deck cannot open a lesson's sections.
    markdown = LOCAL_IMAGE.sub(r"\1../lessons/", markdown)
    # A pasted image belongs to its cell, so it must become a part of the paragraph that moves to a slide.
    for name, formats in cell.get("attachments", {}).items():
        for media_type, data in formats.items():
            encoded = "".join(data).replace("\n", "")
            markdown = markdown.replace(f"(attachment:{name})", f"(data:{media_type};base64,{encoded})")
    return [paragraph.rstrip() for paragraph in PARAGRAPH.findall(markdown)]
