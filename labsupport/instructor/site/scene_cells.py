"""Find the cell that a notebook's scene plays.

A scene knows its experiment's knobs, and its captions quote the code's values. So it plays only the code that it was
written for, and never an experiment that an instructor has adapted or added.
"""

from __future__ import annotations

import hashlib

import nbformat

# For each scene, the IDs of the cells that define its experiment, and their digest. The last cell displays it.
WRITTEN_FOR: dict[str, tuple[list[str], str]] = {
    "tour/1": (["live"], "b078677c"),
    "tour/2": (["live-helpers", "live"], "e69137f7"),
    "tour/3": (["live-helpers", "live"], "b5fbb3e7"),
    "tour/4": (["live-helpers", "live"], "67ce8ee4"),
    "tour/5": (["live-helpers", "live"], "0d03dbd8"),
    "tour/6": (["live-helpers", "live"], "2ef6aa58"),
    "tour/7": (["live-helpers", "audit", "live"], "e203e1af"),
    "00": (["panel"], "4e75791e"),
    "01": (["live"], "ec6a6151"),
    "02": (["live-helpers", "live"], "d0679784"),
    "05": (["live-helpers", "live"], "fc7a3f34"),
    "07": (["live"], "40c5e4e7"),
    "09": (["live-helpers", "live"], "abec7da6"),
    "10": (["live"], "66c898de"),
    "12": (["live-helpers", "live"], "b8c87805"),
    "14": (["play-shop", "live"], "78ccac22"),
    "16": (["live"], "d9bf9ab3"),
}


def played(lesson_number: str, notebook: nbformat.NotebookNode) -> nbformat.NotebookNode | None:
    """Return the cell that displays the scene's experiment, unless there is no scene or the experiment has changed."""
    ids, expected = WRITTEN_FOR.get(lesson_number, ([], ""))
    cells = [cell for cell in notebook.cells if cell.id in ids]
    return cells[-1] if digest(cells) == expected else None


def digest(cells: list[nbformat.NotebookNode]) -> str:
    """Return a short hash of the cells' code."""
    return hashlib.sha256("\n".join(cell.source for cell in cells).encode()).hexdigest()[:8]
