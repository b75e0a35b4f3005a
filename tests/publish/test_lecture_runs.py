"""Every lecture runs in a fresh kernel, and its demonstration gives the result that the poll's key names."""

from __future__ import annotations

import json

import nbformat
import pytest

from labsupport.instructor.lectures import blocks, polls
from labsupport.lessons import catalogue
from tests.lessons.kernel import opened, scratch  # noqa: F401
from tests.lessons.shown import complaints, contradictions
from tests.publish.test_lectures import PART_I, cell, lecture_of, solved

CHEAP = "11"  # This lecture needs only the simulator.


@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize(
    "number", [pytest.param(number, marks=[] if number == CHEAP else [pytest.mark.long]) for number in PART_I]
)
def test_a_lecture_runs_in_a_fresh_kernel(number, tmp_path):
    lesson = solved(number)
    lecture, _ = lecture_of(lesson)
    parts = list(blocks.split(json.dumps(lesson)))
    for poll in polls.find(parts, pytest.fail):
        # A live experiment has no result until it is played, which the tests of its lesson do.
        if (run := poll.awaited(parts)) and run.cell_id != blocks.CONTROLS:
            # The lesson's own cell shows the result, which `contradictions` compares with the key.
            position = lecture.cells.index(cell(lecture, run.cell_id)) + 1
            lecture.cells.insert(position, cell(lesson, poll.answered_in.cell_id))
    nbformat.write(lecture, tmp_path / "lecture.ipynb")

    with opened(tmp_path / "lecture.ipynb", tmp_path) as book:
        book.execute()
    cells = [one for one in book.nb.cells if one.cell_type == "code"]
    assert complaints(cells) == []
    assert contradictions(cells, catalogue.lesson(number).notebook, solved=False) == []
