"""Build small versions of a lesson, and edit them as a learner would."""

from __future__ import annotations

import json
from pathlib import Path

import nbformat

LESSON = "lessons/00_start_here.ipynb"
OTHER_LESSON = "lessons/01_other.ipynb"
IDL = "lessons/idl/greeter.proto"
ANSWER = "def answer():\n    return 42"


def notebook(**sources: str) -> bytes:
    """Return a lesson whose cells have the given ids and sources. "text" is Markdown, and "task" is an exercise."""
    cells = []
    for cell_id, source in sources.items():
        if cell_id == "text":
            cells.append(nbformat.v4.new_markdown_cell(source, id=cell_id))
        else:
            metadata = {"tags": ["exercise"], "nbgrader": {"grade_id": cell_id}} if "task" in cell_id else {}
            cells.append(nbformat.v4.new_code_cell(source, id=cell_id, metadata=metadata))
    lesson = nbformat.v4.new_notebook(cells=cells, metadata={"language_info": {"name": "python"}})
    return (nbformat.writes(lesson) + "\n").encode()


FIRST = {
    LESSON: notebook(text="Old text", setup="import math, time", demo="rate = 1", task="pass  # old stub"),
    OTHER_LESSON: notebook(text="Old text", task="pass"),
    IDL: b"old definition\n",
}
SECOND = {
    LESSON: notebook(text="New text", setup="import time", demo="rate = 1", task="pass  # new stub", added="1 + 1"),
    OTHER_LESSON: notebook(text="New text", task="pass"),
    IDL: b"new definition\n",
}


def edit(path: Path, **sources: str) -> None:
    """Change cells by id, append a cell for each unknown id, and save the notebook as Jupyter does."""
    lesson = nbformat.read(path, 4)
    cells = {cell.id: cell for cell in lesson.cells}
    for cell_id, source in sources.items():
        if cell_id in cells:
            cells[cell_id].source = source
        else:
            lesson.cells.append(nbformat.v4.new_code_cell(source, id=cell_id))
    lesson.metadata.language_info.version = "3.11.7"
    nbformat.write(lesson, path)


def sources(path: Path) -> dict[str, str]:
    """Return the source of each cell by its id, after validating the notebook."""
    content = json.loads(path.read_bytes())
    found = {cell["id"]: "".join(cell["source"]) for cell in content["cells"]}
    assert len(found) == len(content["cells"])
    nbformat.validate(content)
    return found


def snapshot(folder: Path) -> dict[Path, bytes]:
    """Return the content of every file in a folder, except Git's own."""
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file() and ".git" not in path.parts}
