"""Merge two versions of a file that may both contain a learner's work, such as those of two computers.

A lesson's versions are first brought to the same release, so that every remaining difference is the learner's. Each
cell is then compared with the common ancestor:

    changed, added or deleted on one side    that side's change
    deleted on one side, edited on the other the edited cell, followed by a note
    edited on both sides                     our version, followed by theirs as a Markdown cell

In an instructor's solved notebook, edits to different lines of a cell are combined. Metadata is merged key by key, and
`order` places the cells.

Other files are merged line by line, by Git. Merging the same change a second time changes nothing.
"""

from __future__ import annotations

import contextlib
import dataclasses
from collections.abc import Mapping
from typing import Any

from labsupport import locations
from labsupport.documents import conflicts
from labsupport.documents.versions import cell_digest, slide_type_of, source_of
from labsupport.errors import SetupError
from labsupport.processes import orphans
from labsupport.workspace import merge, splits
from labsupport.workspace.folder import Folder, name_for_new_version
from labsupport.workspace.history import LESSON_ASSETS
from labsupport.workspace.repository import Repository

QUOTE_HEADING = f"{conflicts.HEADING} It came from Git, and the cell was edited here too."
DELETED_HERE = "You had deleted the cell `{}`, and the incoming commits changed it."
DELETED_THERE = "The incoming commits deleted the cell `{}`, and you had changed it."
ABSENT = object()  # This is the value of a key that one version of the metadata lacks.


class Conflict(Exception):
    """Two versions cannot be merged. The message names the file and the reason."""


@dataclasses.dataclass
class Result:
    """A merged file.

    Attributes:
        data: Its content.
        beside: The files to create with whatever could not be merged into it.
        note: A message for the learner, if they have to choose between two versions.
    """

    data: bytes
    beside: dict[str, bytes] = dataclasses.field(default_factory=dict)
    note: str = ""


@dataclasses.dataclass
class Merger:
    """Merges the files of one folder without writing them. `lessons` has the newest unedited notebooks."""

    folder: Folder
    lessons: Mapping[str, bytes]

    def combine(self, name: str, ancestor: bytes | None, ours: bytes, theirs: bytes) -> Result:
        """Return a file that has the changes of both sides.

        Raises:
            Conflict: Both changed the same lines of a text file, or a notebook is damaged.
        """
        if theirs in (ours, ancestor) or name == locations.RECORD_FILE:
            return Result(ours)
        if not name.endswith(".ipynb"):
            return _merge_text(name, ancestor or b"", ours, theirs)
        try:
            return self._merge_notebook(name, ancestor, ours, theirs)
        except merge.Damaged as reason:
            if self._is_unedited(name, theirs):
                return Result(ours)  # No work is coming in, and `Folder.update` reports the damage.
            raise Conflict(f"One version of {name} {reason}") from None

    def _merge_notebook(self, name: str, ancestor: bytes | None, ours: bytes, theirs: bytes) -> Result:
        # An unedited lesson never removes work, even if a release was committed on top of that work.
        for unedited, other in ((theirs, ours), (ours, theirs)):
            if self._is_unedited(name, unedited):
                return self._in_newest_release(name, other)
        if ours == ancestor:
            merge.parse(theirs, name)
            return Result(theirs)
        try:
            old = self._comparable(name, ancestor or b"")[0]
        except merge.Damaged:  # Without an ancestor, every difference from the unedited lesson counts as a change.
            old = merge.parse(self.lessons.get(name, b'{"cells": []}'), name)
        our_notebook, notes = self._comparable(name, ours)
        their_notebook, their_notes = self._comparable(name, theirs)
        notebook, warnings = merge_notebooks(old, our_notebook, their_notebook, by_line=name.startswith("solutions/"))
        notes = [*(notes or their_notes), *warnings]
        return Result(merge.dumps(notebook), note=f"{name}: {' '.join(notes)}" if notes else "")

    def _is_unedited(self, name: str, data: bytes) -> bool:
        return name in self.lessons and self.folder.is_unedited(name, data)

    def _in_newest_release(self, name: str, data: bytes) -> Result:
        newest = self.lessons[name]
        if self._is_unedited(name, data):
            return Result(newest)
        if not self.folder.needs_merge(name, data, newest):
            return Result(data)
        merged = self.folder.merged(name, data, newest)
        return Result(merged.data, note=f"{name}: {merged.summary()}" if merged.needs_attention else "")

    def _comparable(self, name: str, data: bytes) -> tuple[merge.Notebook, list[str]]:
        """Return a notebook in the newest release, with a unique id on every cell, and any note about that step."""
        merged = self.folder.merged(name, data, self.lessons[name]) if name in self.lessons else merge.Merged(data)
        notebook = merge.parse(merged.data, name)
        merge.assign_ids(notebook["cells"], course_cells=[])
        return notebook, [merged.summary()] if merged.needs_attention else []


def merge_notebooks(
    ancestor: merge.Notebook, ours: merge.Notebook, theirs: merge.Notebook, by_line: bool
) -> tuple[merge.Notebook, list[str]]:
    """Return a notebook with the changes of both sides, and sentences that name the cells on which they disagree."""
    old_cells, our_cells, their_cells = ({one["id"]: one for one in side["cells"]} for side in (ancestor, ours, theirs))
    if by_line:
        old_cells, our_cells = splits.repeated(old_cells, our_cells, their_cells)
    groups = {}
    disputed = []
    for cell_id, cell in (our_cells | their_cells).items():
        old = old_cells.get(cell_id)
        notes: list[merge.Cell] = []
        if cell_id in our_cells and cell_id in their_cells:
            cell, notes = _merge_cell(old, our_cells[cell_id], their_cells[cell_id], by_line)
        elif old and _authored(cell) == _authored(old):
            continue
        elif old:
            notes = [_note((DELETED_THERE if cell_id in our_cells else DELETED_HERE).format(cell_id))]
        groups[cell_id] = [cell, *(new for note in notes for new in merge.unless_present(note, ours["cells"]))]
        disputed += [cell_id] if notes else []
    cells, warnings = merge.arranged(groups, list(old_cells), list(our_cells), list(their_cells))
    merge.assign_ids(cells, course_cells=[])
    if disputed:
        warnings.append(
            f"These cells were changed both here and in the incoming commits: {', '.join(disputed)}. "
            "The other version follows each of them as text."
        )
    metadata = _merge_value(ancestor["metadata"], ours["metadata"], theirs["metadata"])
    return {**ours, "cells": cells, "metadata": metadata, "nbformat_minor": 5}, warnings


def _merge_cell(
    old: merge.Cell | None, ours: merge.Cell, theirs: merge.Cell, by_line: bool
) -> tuple[merge.Cell, list[merge.Cell]]:
    """Return a cell with the changes of both sides, and a note for each of their changes that it cannot hold."""
    old = old or merge.text_cell("")
    sides = (old, ours, theirs)
    cell = dict(ours)
    notes = []
    if len(set(map(cell_digest, sides))) == len(sides):
        text = _merge_source(old, ours, theirs) if by_line else None
        if text is None:
            notes.append(merge.quoted(theirs, QUOTE_HEADING))
        else:
            cell["source"] = text.splitlines(keepends=True)
    elif cell_digest(ours) == cell_digest(old) != cell_digest(theirs):
        cell = dict(theirs)
    cell["metadata"] = _merge_value(*(side["metadata"] for side in sides))
    if slide_type_of(theirs) not in (slide_type_of(old), slide_type_of(cell)):
        notes.append(_note(f"The incoming slide type of `{cell['id']}` is {slide_type_of(theirs) or 'empty'}."))
    if cell["cell_type"] != "code" and any("attachments" in side for side in (ours, theirs)):
        cell["attachments"] = _merge_value(*(side.get("attachments", {}) for side in sides))
    return cell, notes


def _merge_source(*sides: merge.Cell) -> str | None:
    """Return the merged source of a cell's ancestor, our version and theirs, or None if the edits overlap."""
    kinds = {side["cell_type"] for side in sides}
    if len(kinds) > 1:
        return None
    old, ours, theirs = (f"\n{source_of(side).rstrip()}\n" for side in sides)
    with contextlib.suppress(SetupError, UnicodeError):
        return _merge_lines(old.encode(), ours.encode(), theirs.encode()).decode()[1:-1]
    # Git also refuses edits to adjacent lines, but a paragraph added above or below the text survives its rewording.
    if kinds == {"markdown"} and old.strip():
        if theirs in ours and theirs not in old:
            return ours[1:-1]
        if old in ours:
            return ours.replace(old, theirs, 1)[1:-1]
    return None


def _merge_value(old: Any, ours: Any, theirs: Any, key: str = "") -> Any:
    """Merge dictionaries by key, and tags as sets. If both sides changed any other value, ours stays."""
    if ours == old or theirs in (old, ours):
        return theirs if ours == old else ours
    kind = list if key == "tags" else dict
    sides = [kind() if side is ABSENT else side for side in (old, ours, theirs)]
    if not all(isinstance(side, kind) for side in sides):
        return theirs if ours in (ABSENT, "") else ours  # JupyterLab writes an empty slide type by itself.
    old, ours, theirs = sides
    if kind is list:
        kept = [tag for tag in ours if tag in theirs or tag not in old]
        return kept + [tag for tag in theirs if tag not in old + ours]
    merged = {
        name: _merge_value(old.get(name, ABSENT), ours.get(name, ABSENT), theirs.get(name, ABSENT), name)
        for name in ours | theirs
    }
    return {name: value for name, value in merged.items() if value is not ABSENT}


def _authored(cell: merge.Cell) -> tuple[object, ...]:
    """Return the parts of a cell that do not change when somebody only views or runs it."""
    return cell_digest(cell), cell["metadata"].get("tags", []), slide_type_of(cell), cell.get("attachments", {})


def _note(text: str) -> merge.Cell:
    return merge.text_cell(f"{conflicts.HEADING} {text}")


def _merge_text(name: str, ancestor: bytes, ours: bytes, theirs: bytes) -> Result:
    # Git for Windows converts the line endings of the working files.
    comparable = ours if b"\r\n" in ancestor + theirs else ours.replace(b"\r\n", b"\n")
    options = ["--union"] if name.endswith(locations.PROGRESS_FILE) else []
    try:
        return Result(_merge_lines(ancestor, comparable, theirs, *options))
    except SetupError:
        if not name.startswith(LESSON_ASSETS):
            raise Conflict(f"You and the incoming commits changed the same part of {name}") from None
        beside = name_for_new_version(name, theirs)
        return Result(ours, {beside: theirs}, f"{name}: kept, because you edited it. The new version is {beside}.")


def _merge_lines(ancestor: bytes, ours: bytes, theirs: bytes, *options: str) -> bytes:
    """Merge three texts with Git, or raise a `SetupError` if both sides changed the same lines."""
    sides = {"ours": ours, "ancestor": ancestor, "theirs": theirs}
    scratch = orphans.private_directory("merge")
    try:
        for side, data in sides.items():
            (scratch / side).write_bytes(data)
        return Repository(scratch).run("merge-file", "--stdout", *options, *sides)
    finally:
        orphans.discard(scratch)


def merge_generated_page(name: str, ancestor: bytes | None, ours: bytes, theirs: bytes) -> Result:
    """Merge one of `GENERATED_PAGES`. The incoming lines win a conflict, because ``release`` writes them again."""
    note = (
        f"{name}: took the incoming version of the lines that both sides changed. `release` restores the generated "
        "ones. If you wrote any yourself, copy them from the backup."
    )
    return Result(_merge_lines(ancestor or b"", ours, theirs, "--theirs"), note=note)
