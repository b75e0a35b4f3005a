"""A fresh kernel that runs only the marked cells can check an exercise, and run on to the end of its sitting."""

from __future__ import annotations

import pytest

from tests.lessons import resumed
from tests.lessons.kernel import scratch  # noqa: F401

SAMPLE = {"x-T-1", "x-07-1"}
STARTS = [start for notebook in resumed.NOTEBOOKS for start in resumed.starts(notebook)]


@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize(
    "start",
    [pytest.param(start, id=start.name, marks=[] if start.name in SAMPLE else [pytest.mark.long]) for start in STARTS],
)
def test_the_marked_cells_suffice_for_an_exercise_and_the_rest_of_its_sitting(start):
    resumed.run(start)
