"""Time the first verdict of a learner who starts at a task of the tour, and compare it with release 1.6.0.

The time runs from the first cell in a fresh kernel to the end of the solution's check. The page of 1.6.0 ran every
earlier cell, except for comparisons with a prediction and the last live experiment.
``bench resuming/3`` takes one task.
"""

from __future__ import annotations

import os
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

from labsupport.documents import conversion, resuming
from labsupport.environment import ROOT
from labsupport.errors import LabBug
from labsupport.lessons import catalogue
from tests.bench.copies import released_copy
from tests.lessons.kernel import opened
from tests.lessons.shown import verdicts

RELEASE = "e0ac5953"
SKIPPED_IN_RELEASE = ("saw", "live")
MAX_RATIO = 0.5


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the time of each task, and the sum. The versions take turns."""
    stops = [stop.notebook for stop in catalogue.TOUR if Path(stop.notebook).name.startswith(part)]
    totals = [0.0, 0.0]
    with released_copy(RELEASE) as release:
        for notebook in stops[:1] if quick else stops:
            times = [first_verdict_s(root, notebook) for root in (ROOT, release)]
            totals = [total + seconds for total, seconds in zip(totals, times, strict=True)]
            yield row(notebook, *times)
    yield row("all tasks", *totals) | {
        "goal": f"ratio at most {MAX_RATIO}",
        "holds": totals[0] <= MAX_RATIO * totals[1],
    }


def row(case: str, seconds: float, released_s: float) -> dict:
    baseline = {"baseline": RELEASE, "baseline_value": round(released_s, 1)}
    return {"case": case, "value": round(seconds, 1), "unit": "s"} | baseline


def first_verdict_s(root: Path, notebook: str) -> float:
    """Resume at the task of a notebook in the copy `root` of the course, and return the time until it has passed."""
    path = root / "solutions" / f"{notebook}.ipynb"
    cells = conversion.with_solutions(path.read_text("utf-8"))
    code = [cell["id"] for cell in cells if cell["cell_type"] == "code"]
    [task] = [cell["id"] for cell in cells if "exercise" in conversion.tags_of(cell)]
    position = code.index(task)
    above = [cell_id for cell_id in code[:position] if cell_id not in SKIPPED_IN_RELEASE]
    needed = resuming.marks(cells)[task].split() if root == ROOT else above
    with (
        tempfile.TemporaryDirectory() as folder,
        mock.patch.dict(os.environ, PYTHONPATH=str(root), LAB_PROGRESS_FILE=f"{folder}/progress.jsonl"),
        opened(path, Path(folder)) as book,
    ):
        indexes = {cell.id: index for index, cell in enumerate(book.nb.cells)}
        started = time.monotonic()
        book.execute_cell([indexes[cell_id] for cell_id in (*needed, task, code[position + 1])])
        elapsed_s = time.monotonic() - started
        book.inject(f"import labsupport\nassert labsupport.__file__.startswith({str(root)!r})")
        outcomes = verdicts([book.nb.cells[indexes[code[position + 1]]]])
        book.execute_cell(indexes["cleanup"])
    if list(outcomes.values()) != ["pass"]:
        raise LabBug(
            f"The solution of {notebook} did not pass: {outcomes}.", do="repeat the benchmark on an idle machine"
        )
    return elapsed_s
