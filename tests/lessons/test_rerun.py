"""Every cell of the lessons on real servers can run again, after its own success and after the stop button.

To see the outputs of all runs, pass `-s`. `LAB_RERUN` limits the test to a sitting ("2") or to a range of cell IDs
("cluster..kill-run"), before which the earlier cells of that sitting run once.
"""

from __future__ import annotations

import os
import re

import nbformat
import pytest

from labsupport.services import SYSTEMS
from tests.lessons import shown
from tests.lessons.kernel import ROOT, scratch  # noqa: F401
from tests.lessons.rerun import opened_lesson, rerun
from tests.lessons.test_sittings import LESSONS, sittings

pytestmark = pytest.mark.usefixtures("scratch")

STARTS_SERVER = re.compile(rf"\b({'|'.join(SYSTEMS)})(\.shared)?\(|grpc\.server\(|TServer\.")


def experiments(lesson: str) -> list[list[dict]]:
    """Return the code cells of each sitting, without those that run an exercise's check."""
    return [
        [
            cell
            for cell in cells
            if cell["cell_type"] == "code" and not {"check", "replay"} & set(cell["metadata"].get("tags", ()))
        ]
        for cells in sittings(lesson)
    ]


ON_REAL_SERVERS = [
    lesson
    for lesson in LESSONS
    if any(STARTS_SERVER.search(cell["source"]) for cells in experiments(lesson) for cell in cells)
]


def selected(lesson: str, selection: str) -> tuple[list[str], list[str]]:
    """Return the IDs of the cells to run once, and of the cells to repeat after them."""
    groups = [[cell["id"] for cell in cells] for cells in experiments(lesson)]
    ids = [cell_id for group in groups for cell_id in group]
    if not selection:
        return [], ids
    if selection.isdigit():
        return [], groups[int(selection) - 1]
    first, _, last = selection.partition("..")
    repeated = ids[ids.index(first) : ids.index(last or first) + 1]
    sitting = next(group for group in groups if first in group)
    return sitting[: sitting.index(first)], repeated


@pytest.mark.long
@pytest.mark.parametrize("lesson", ON_REAL_SERVERS)
def test_every_cell_gives_the_same_result_again_and_after_a_stop(lesson, tmp_path):
    once, repeated = selected(lesson, os.environ.get("LAB_RERUN", ""))
    with opened_lesson(ROOT / "solutions" / f"{lesson}.ipynb", tmp_path) as opened:
        faults = rerun(opened, repeated, after=once)
    assert not faults, "\n".join(faults)


def test_each_kind_of_cell_that_cannot_run_again_is_reported(tmp_path, monkeypatch):
    sources = {
        "harmless": "import time\nfrom labsupport import Nats, saw\nruns, servers, names, busy = [], [], {'a'}, False",
        "durations": "durations = iter([1, 1, 3600])",
        "counts": "runs.append(1)",
        "counts-saw": "saw('count', len(runs))",
        "raises": "names.remove('a')",
        "contradicts": "names ^= {'b'}\nprint(names)",
        "leaks": "servers.append(Nats())\nservers[-1]._cell = ''\nservers[-1].start(external=False)",
        # The third run is the one that is stopped, so it must not end by itself.
        "breaks": "assert not busy\nbusy = True\ntime.sleep(next(durations))\nbusy = False",
    }
    cells = [nbformat.v4.new_code_cell(source, id=name) for name, source in sources.items()]
    nbformat.write(nbformat.v4.new_notebook(cells=cells), tmp_path / "faulty.ipynb")
    monkeypatch.setitem(shown.CLAIMS, "faulty", {"contradicts": ["{'b'}"]})
    with opened_lesson(tmp_path / "faulty.ipynb", tmp_path) as opened:
        faults = rerun(opened, list(sources))
    assert faults == [
        "second run: counts changes the result of count from '1' to '2'",
        "second run: raises: KeyError: 'a'",
        "second run: contradicts shows no \"{'b'}\": set()\n",
        "second run: leaks leaves another NATS with 1 nodes running",
        "after a stop: breaks: AssertionError: ",
    ]
