"""Repeat the incoming side's splits of Markdown cells in the other two versions of a notebook.

A merge compares cells by their ids. Without this step, a sentence added to the end of a cell would stay with its first
part, away from the text that it comments on.
"""

from __future__ import annotations

from labsupport.documents.conversion import is_for_learners
from labsupport.documents.versions import source_of
from labsupport.workspace.merge import Cell, text_cell

CellsById = dict[str, Cell]


def repeated(old: CellsById, ours: CellsById, theirs: CellsById) -> tuple[CellsById, CellsById]:
    """Return `old` and `ours`, split wherever a new cell of `theirs` begins with a line taken out of another."""
    for new_id, cell in theirs.items():
        if new_id in old or not is_for_learners(cell):  # A slide may quote the line, and would hide our edit.
            continue
        line = source_of(cell).strip().partition("\n")[0]
        origins = [one for one in old if _can_split(old[one], line)]
        if len(origins) != 1 or (origin := origins[0]) not in theirs or line in source_of(theirs[origin]):
            continue
        if origin not in ours or new_id in ours:  # We deleted the cell, or an earlier merge has split it.
            old = _split(old, origin, line, new_id)
        elif _can_split(ours[origin], line):
            old, ours = _split(old, origin, line, new_id), _split(ours, origin, line, new_id)
    return old, ours


def _can_split(cell: Cell, line: str) -> bool:
    return cell["cell_type"] == "markdown" and not cell.get("attachments") and source_of(cell).count(f"\n{line}") == 1


def _split(cells: CellsById, cell_id: str, line: str, new_id: str) -> CellsById:
    cell = cells[cell_id]
    head, _, tail = source_of(cell).partition(f"\n{line}")
    tags = {key: value for key, value in cell["metadata"].items() if key == "tags"}
    parts = [
        cell | {"source": head.rstrip().splitlines(keepends=True)},
        text_cell(line + tail) | {"id": new_id, "metadata": tags},
    ]
    return {part["id"]: part for one in cells.values() for part in (parts if one is cell else [one])}
