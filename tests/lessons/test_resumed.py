"""A fresh kernel that runs only the marked cells can check an exercise, and run on to the end of its sitting."""

from __future__ import annotations

import pytest

from labsupport.publish import resuming
from tests.lessons import resumed
from tests.lessons.kernel import scratch  # noqa: F401

SAMPLE = {"x-T-1", "x-07-1"}
STARTS = [start for notebook in resumed.NOTEBOOKS for start in resumed.starts(notebook)]


@pytest.mark.parametrize("notebook", resumed.NOTEBOOKS)
def test_no_exercise_needs_a_cell_that_is_an_experiment(notebook):
    cells = resumed.solved_cells(notebook)
    assert resuming.obstacles(cells) == []
    remedy = "move the definitions into a cell of their own, or tag the cell `setup` if it only prepares something"
    assert resuming.needed_experiments(cells) == [], remedy


@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize(
    "start",
    [pytest.param(start, id=start.name, marks=[] if start.name in SAMPLE else [pytest.mark.long]) for start in STARTS],
)
def test_the_marked_cells_suffice_for_an_exercise_and_the_rest_of_its_sitting(start):
    resumed.run(start)
