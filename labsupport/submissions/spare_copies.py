"""Find the copies of a notebook that add no answer, but have text or a picture that the packed notebooks lack.

Such a copy would use up one of the versions that the grader reads, and could never earn more. So `pack` only names it.
"""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from labsupport.checks.exercise import Lesson
from labsupport.documents import additions, conversion, links, versions
from labsupport.submissions import notebooks, renamed
from labsupport.submissions.added_cells import is_added_by_course
from labsupport.submissions.linked_pictures import PICTURE_TYPES
from labsupport.submissions.notebooks import Cell

OWN_CONTENT = "it has no other answers; if your instructor should see its own text or pictures, copy them into {name}"


def worth_naming(lesson: Lesson, found: renamed.Selection) -> dict[Path, str]:
    """Return each spare copy that has a cell or a picture of its own, and why it is left out."""
    if not found.spare or not found.notebooks:
        return {}
    released: set[str] = set()
    for cells in additions.editions_of(lesson.notebook):
        released.update(cells.values())
    known: set[str] = set()
    if original := conversion.unedited(lesson):
        known.update(map(_wording, notebooks.parse(original).in_order))
    for path in found.notebooks:
        with contextlib.suppress(OSError, notebooks.Unreadable):  # `pack` reports that when it reads the answers.
            known.update(_contents(path, released))

    named = {}
    for path in found.spare:
        try:
            if not known.issuperset(_contents(path, released)):
                named[path] = OWN_CONTENT.format(name=os.path.relpath(found.notebooks[0]))
        except (OSError, notebooks.Unreadable):
            named[path] = renamed.DAMAGED
    return named


def _contents(notebook: Path, released: set[str]) -> Iterator[str]:
    """Yield the digests of a notebook's pictures and cells, without the cells whose digests are in `released`."""
    cells = notebooks.parse(notebook.read_bytes()).in_order
    yield from map(versions.digest, _pictures(notebook.parent, cells))
    for cell in cells:
        is_released = versions.cell_digest({"cell_type": cell.kind, "source": cell.source}) in released
        if not is_released and not is_added_by_course(cell) and (wording := _wording(cell)):
            yield wording


def _pictures(folder: Path, cells: Sequence[Cell]) -> Iterator[bytes]:
    """Yield the pictures that are pasted into some cells, and those that the cells link to from `folder`."""
    for cell in cells:
        yield from (data.encode() for _, data in cell.attachments)
        for link in links.linked(cell.source) if cell.kind == "markdown" else ():
            path = folder / link
            if link.lower().endswith(PICTURE_TYPES) and os.path.isfile(path) and os.access(path, os.R_OK):
                yield path.read_bytes()


def _wording(cell: Cell) -> str:
    return additions.wording(cell.source, is_markdown=cell.kind == "markdown")
