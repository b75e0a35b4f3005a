"""Repeat the incoming side's splits of Markdown cells in the other two versions of a notebook.

A merge compares cells by their ids. Without this step, a sentence added to the end of a cell would stay with its first
part, away from the text that it comments on.
"""

from __future__ import annotations

from labsupport.publish.versions import source_of
from labsupport.workspace.merge import Cell, text_cell

CellsById = dict[str, Cell]


def repeated(old: CellsById, ours: CellsById, theirs: CellsById) -> tuple[CellsById, CellsById]:
    """Return `old` and `ours`, split wherever a new cell of `theirs` begins with a line taken from the cell above."""
    above = ""
    for cell_id, cell in theirs.items():
        line = source_of(cell).strip().partition("\n")[0]
        if cell_id not in old and above and line not in source_of(theirs[above]) and _can_split(old[above], line):
            if above not in ours or cell_id in ours:  # We deleted the cell, or an earlier merge has split it.
                old = _split(old, above, line, cell_id)
            elif _can_split(ours[above], line):
                old, ours = _split(old, above, line, cell_id), _split(ours, above, line, cell_id)
        if cell_id in old:
            above = cell_id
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
