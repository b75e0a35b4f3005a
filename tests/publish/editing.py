"""Edit a notebook's file as an instructor would."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Iterator
from pathlib import Path


@contextlib.contextmanager
def cells_of(path: Path) -> Iterator[list[dict]]:
    """Yield a notebook's cells, each with its source as one string, and then save them in Jupyter's layout."""
    notebook = json.loads(path.read_bytes())
    for cell in notebook["cells"]:
        cell["source"] = "".join(cell["source"])
    yield notebook["cells"]
    for cell in notebook["cells"]:
        cell["source"] = cell["source"].splitlines(keepends=True)
    path.write_text(json.dumps(notebook, indent=1, ensure_ascii=False) + "\n", "utf-8")


def text_cell(cell_id: str, source: str, *tags: str) -> dict:
    return {"cell_type": "markdown", "id": cell_id, "metadata": {"tags": list(tags)}, "source": source}


def change(path: Path, cell_id: str, **fields: object) -> None:
    with cells_of(path) as cells:
        next(cell for cell in cells if cell["id"] == cell_id).update(fields)


def delete(path: Path, *ids: str) -> None:
    with cells_of(path) as cells:
        cells[:] = [cell for cell in cells if cell["id"] not in ids]


def append(path: Path, cell: dict) -> None:
    with cells_of(path) as cells:
        cells.append(dict(cell))


def duplicate(path: Path, cell_id: str) -> None:
    """Paste a copy below a cell. It has the same tags, and a new ID."""
    with cells_of(path) as cells:
        index = [cell["id"] for cell in cells].index(cell_id)
        cells.insert(index + 1, cells[index] | {"id": f"Pasted_{index}"})
