"""Keep the cells of a written answer for the review, with small copies of the pictures that the learner pasted.

Pictures are decoded only here, in the sandbox. The journal and the browser get pixels that were encoded again.
"""

from __future__ import annotations

import base64
import contextlib
import io
import re
import urllib.parse
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from labsupport.documents.links import linked
from labsupport.submissions.notebooks import Cell

ATTACHMENT = "attachment:"
# Colab puts a pasted picture into the text, where it would use up the answer's length.
INLINE_PICTURE = re.compile(r"(?<=\]\()data:image/[\w+.-]+;base64,([A-Za-z0-9+/=]+)(?=\))")
FORMATS = ("PNG", "JPEG", "GIF", "WEBP", "BMP")  # SVG is left out, because it can hold a script.
MAX_PIXELS = 25_000_000  # A larger picture could exceed the sandbox's memory.
DRAFT_SIZE = (1200, 1200)  # A photograph is decoded at the smallest fraction of its size that covers this.
MAX_SIZE = (1600, 4000)
# These limits apply to one submitted file. They keep it well within the reader's time and the size of its reply.
MAX_PICTURES = 40
MAX_TOTAL_PIXELS = 150_000_000
MAX_CHARACTERS = 6_000_000


class Picture(NamedTuple):
    """A picture's name in its cell, and its data in Base64, which is empty if the picture cannot be shown."""

    name: str
    data: str


class WrittenCell(NamedTuple):
    """One cell of a written answer: its nbformat type, the learner's text, and the pictures that the text names."""

    kind: str
    text: str
    pictures: tuple[Picture, ...] = ()


class AddedCell(NamedTuple):
    """A cell that the learner added or edited.

    Attributes:
        position: Its index among the submitted cells that are not empty.
        original: Its text in the lesson if it was edited, and None if it is new.
        answer_to: The ID of the question's cell whose answer it continues, or an empty string.
    """

    position: int
    cell: WrittenCell
    original: str | None = None
    answer_to: str = ""


def written_cells(cells: Iterable[Cell], max_length: int, cut: str) -> Iterator[WrittenCell]:
    """Yield the cells that have text. After `max_length` characters, end with the text `cut`."""
    for cell in (one for one in cells if one.source):
        text, attached = _with_attachments(cell) if cell.kind == "markdown" else (cell.source, {})
        shown = urllib.parse.unquote(text[:max_length])
        links = linked(text[:max_length]) if attached else []
        named = [name for name in attached if ATTACHMENT + urllib.parse.unquote(name) in shown or name in links]
        pictures = tuple(Picture(name, attached[name]) for name in named[:MAX_PICTURES])
        yield WrittenCell(cell.kind, text[:max_length], pictures)
        max_length -= len(text)
        if max_length < 0:
            yield WrittenCell("raw", cut.strip())
            return


def _with_attachments(cell: Cell) -> tuple[str, dict[str, str]]:
    """Return a Markdown cell's text and its attachments, to which the pictures inside the text have been moved."""
    attached = dict(cell.attachments)

    def attach(match: re.Match[str]) -> str:
        name = f"pasted-{match.start()}"
        attached[name] = match[1]
        return ATTACHMENT + name

    return INLINE_PICTURE.sub(attach, cell.source), attached


class Shrinker:
    """Replaces the pictures of one submitted file with copies in WebP, as far as the limits allow."""

    def __init__(self) -> None:
        self._pictures_left = MAX_PICTURES
        self._pixels_left = MAX_TOTAL_PIXELS
        self._characters_left = MAX_CHARACTERS
        self._copies: dict[str, str] = {}  # A cell below an answer is also one of the notebook's added cells.

    def shrink(self, cells: Iterable[WrittenCell]) -> tuple[WrittenCell, ...]:
        """Return the cells with small pictures."""
        return tuple(cell._replace(pictures=tuple(map(self._picture, cell.pictures))) for cell in cells)

    def _picture(self, picture: Picture) -> Picture:
        if picture.data not in self._copies:
            self._pictures_left -= 1
            self._copies[picture.data] = ""
            # Pillow raises many kinds of error, and none of them may cost the learner the notebook.
            with contextlib.suppress(Exception):
                self._copies[picture.data] = self._as_webp(picture.data) if self._pictures_left >= 0 else ""
        data = self._copies[picture.data]
        if len(data) > self._characters_left:
            data = ""
        self._characters_left -= len(data)
        return Picture(picture.name, data)

    def _as_webp(self, data: str) -> str:
        """Return a picture that fits `MAX_SIZE`, or an empty string if it is too large to decode."""
        from PIL import Image, ImageOps  # Few submissions have a picture.

        image: Image.Image = Image.open(io.BytesIO(base64.b64decode(data)), formats=FORMATS)
        image.draft(None, DRAFT_SIZE)
        pixels = image.width * image.height
        if pixels > min(MAX_PIXELS, self._pixels_left):
            return ""
        self._pixels_left -= pixels
        ImageOps.exif_transpose(image, in_place=True)
        image = image.convert("RGBA")
        image.thumbnail(MAX_SIZE)
        encoded = io.BytesIO()
        image.save(encoded, "WEBP", method=2)
        return base64.b64encode(encoded.getvalue()).decode()
