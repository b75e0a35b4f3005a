"""Merge two versions of a file that may both contain a learner's work, such as those of two computers.

A lesson's versions are first brought to the same release, so that every remaining difference is the learner's. Each
cell is then compared with the common ancestor:

    changed, added or deleted on one side    that side's change
    deleted on one side, edited on the other the edited cell
    edited on both sides                     our version, followed by theirs as a Markdown cell

Other files are merged line by line, by Git. Merging the same change a second time changes nothing.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping

from labsupport import locations
from labsupport.errors import SetupError
from labsupport.processes import orphans
from labsupport.publish.versions import cell_digest
from labsupport.workspace import merge
from labsupport.workspace.folder import Folder, name_for_new_version
from labsupport.workspace.history import LESSON_ASSETS
from labsupport.workspace.repository import Repository

QUOTE_HEADING = "**Another version of the cell above.** It came from Git, and the cell was edited here too."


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

    def merge(self, name: str, ancestor: bytes | None, ours: bytes, theirs: bytes) -> Result:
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
            old_cells = self._comparable(name, ancestor or b"")["cells"]
        except merge.Damaged:  # Without an ancestor, every difference from the unedited lesson counts as a change.
            old_cells = merge.parse(self.lessons[name], name)["cells"] if name in self.lessons else []
        notebook = self._comparable(name, ours)
        cells, conflicts = _merge_cells(old_cells, notebook["cells"], self._comparable(name, theirs)["cells"])
        result = Result(merge.dumps({**notebook, "cells": cells, "nbformat_minor": 5}))
        if conflicts:
            result.note = (
                f"{name}: these cells were edited both here and in the incoming commits: {', '.join(conflicts)}. "
                "The incoming version follows each of them as text."
            )
        return result

    def _is_unedited(self, name: str, data: bytes) -> bool:
        return name in self.lessons and self.folder.is_unedited(name, data)

    def _in_newest_release(self, name: str, data: bytes) -> Result:
        newest = self.lessons[name]
        if self._is_unedited(name, data):
            return Result(newest)
        if not self.folder.needs_merge(name, data, newest):
            return Result(data)
        merged = self.folder.merged(name, data, newest)
        return Result(merged.data, note=f"{name}: {merged.summary()}" if merged.conflicts else "")

    def _comparable(self, name: str, data: bytes) -> merge.Notebook:
        """Return a notebook in the newest release, with a unique id on every cell."""
        if name in self.lessons:
            data = self.folder.merged(name, data, self.lessons[name]).data
        notebook = merge.parse(data, name)
        merge.assign_ids(notebook["cells"], course_cells=[])
        return notebook


def _merge_cells(
    ancestor: list[merge.Cell], ours: list[merge.Cell], theirs: list[merge.Cell]
) -> tuple[list[merge.Cell], list[str]]:
    """Return the merged cells, and the ids of those that both sides edited."""
    old_digests = {cell["id"]: cell_digest(cell) for cell in ancestor}
    their_ids = {cell["id"] for cell in theirs}

    def is_changed(cell: merge.Cell) -> bool:
        return cell_digest(cell) != old_digests.get(cell["id"])

    # Each group holds one of our cells, and the incoming cells that follow it.
    groups = {cell["id"]: [cell] for cell in ours if cell["id"] in their_ids or is_changed(cell)}
    leading: list[merge.Cell] = []
    group = leading
    conflicts = []
    for cell in theirs:
        group = groups.get(cell["id"], group)
        if not is_changed(cell):
            continue
        if cell["id"] not in groups:
            group.append(cell)
        elif not is_changed(group[0]):
            group[0] = cell
        elif cell_digest(group[0]) != cell_digest(cell):
            conflicts.append(cell["id"])
            quote = merge.quoted(cell, QUOTE_HEADING)
            if not any(cell_digest(kept[0]) == cell_digest(quote) for kept in groups.values()):
                group.append(quote)
    cells = [*leading, *(cell for group in groups.values() for cell in group)]
    merge.assign_ids(cells, course_cells=[])
    return cells, conflicts


def _merge_text(name: str, ancestor: bytes, ours: bytes, theirs: bytes) -> Result:
    sides = {"ours": ours, "ancestor": ancestor, "theirs": theirs}
    if b"\r\n" not in ancestor + theirs:  # Git for Windows converts the line endings of the working files.
        sides["ours"] = ours.replace(b"\r\n", b"\n")
    options = ["--union"] if name.endswith(locations.PROGRESS_FILE) else []
    scratch = orphans.private_directory("merge")
    try:
        for side, data in sides.items():
            (scratch / side).write_bytes(data)
        return Result(Repository(scratch).run("merge-file", "--stdout", *options, *sides))
    except SetupError:
        if not name.startswith(LESSON_ASSETS):
            raise Conflict(f"You and the incoming commits changed the same part of {name}") from None
        beside = name_for_new_version(name, theirs)
        return Result(ours, {beside: theirs}, f"{name}: kept, because you edited it. The new version is {beside}.")
    finally:
        orphans.discard(scratch)
