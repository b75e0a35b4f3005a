"""Plan and perform the runs of a learner who starts at an exercise, with only the cells that `release` has marked."""

from __future__ import annotations

import dataclasses
import json

from labsupport.documents import conversion, resuming
from tests.lessons.kernel import ROOT, opened
from tests.lessons.shown import CLAIMS, complaints, contradictions, verdicts
from tests.support import given

NOTEBOOKS = [name.removeprefix("lessons/").removesuffix(".ipynb") for name in given.notebook_names()]
NOTEBOOKS.remove("primer")  # No link leads into the middle of it.


@dataclasses.dataclass(frozen=True)
class Start:
    """An exercise cell, the cells that run before it, and the cells from it to the sitting's end."""

    notebook: str
    needed: list[str]
    rest: list[str]

    @property
    def name(self) -> str:
        return self.rest[0]


def solved_cells(notebook: str) -> list[dict]:
    return conversion.with_solutions((ROOT / "solutions" / f"{notebook}.ipynb").read_text("utf-8"))


def starts(notebook: str) -> list[Start]:
    code = [cell for cell in solved_cells(notebook) if cell["cell_type"] == "code"]
    marks = resuming.marks(solved_cells(notebook))
    found = []
    for index, cell in enumerate(code):
        if "exercise" in conversion.tags_of(cell):
            ends = [at for at in range(index, len(code)) if "sitting" in conversion.tags_of(code[at])]
            rest = [one["id"] for one in code[index : min(ends, default=len(code))]]
            found.append(Start(notebook, marks[cell["id"]].split(), rest))
    return found


def run(start: Start) -> None:
    """Run the solutions in a fresh kernel, and assert that every check passes and that the text stays true."""
    folder = (given.lessons() / start.notebook).parent
    released = json.loads(given.path(f"lessons/{start.notebook}.ipynb").read_bytes())
    assert released["metadata"]["labsupport"][resuming.KEY][start.name].split() == start.needed
    with opened(ROOT / "solutions" / f"{start.notebook}.ipynb", folder) as book:
        indexes = {cell.id: index for index, cell in enumerate(book.nb.cells)}
        ids = dict.fromkeys([*start.needed, *start.rest, "cleanup"])
        book.execute_cell([indexes[cell_id] for cell_id in ids])
        cells = [book.nb.cells[indexes[cell_id]] for cell_id in ids]
    assert complaints(cells) == []
    assert set(verdicts(cells).values()) == {"pass"}
    if start.notebook in CLAIMS:
        # The summary of predictions lists only those that this kernel has seen.
        cells = [cell for cell in cells if cell.id != "what-you-saw"]
        assert contradictions(cells, start.notebook, solved=True) == []
