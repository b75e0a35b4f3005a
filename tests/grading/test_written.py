"""A written answer is found wherever a learner is likely to type it. The answers are model-written."""

import copy
import json

import pytest
from nbformat.v4 import new_markdown_cell

from labsupport.documents import conversion
from labsupport.instructor.edition import navigation
from labsupport.submissions import notebooks, written

REGION = "### BEGIN SOLUTION\nOurs\n### END SOLUTION"
SOURCES = ["# Title\n\nWhy?", REGION, f"When?\n{REGION}", "The end"]
GIVEN = conversion.converted(json.dumps({"cells": list(map(new_markdown_cell, SOURCES))}))


def without_ids(cells):
    cells[1]["source"] = "Mine"
    for cell in cells:
        del cell["id"]


@pytest.mark.parametrize(
    ("edit", "expected"),
    [
        (lambda cells: cells.append(new_markdown_cell("A note")), ["", ""]),
        (lambda cells: cells.pop(1), ["", ""]),
        (lambda cells: cells[1].update(source="Mine", cell_type="raw", metadata={}), ["Mine", ""]),
        (lambda cells: cells[1].update(new_markdown_cell("Mine")), ["Mine", ""]),
        (lambda cells: cells.insert(2, new_markdown_cell("Mine")), ["Mine", ""]),
        (lambda cells: cells[2].update(source=cells[2]["source"] + "\nMine"), ["", "Mine"]),
        (lambda cells: cells.append(cells.pop(1) | {"source": "Mine"}), ["Mine", ""]),
        (without_ids, ["Mine", ""]),
        (lambda cells: cells[1].update(source="x" * 10**6), ["x" * written.MAX_LENGTH + written.CUT, ""]),
    ],
    ids=["note", "deleted", "raw", "replaced", "below", "after the stub", "moved", "without IDs", "long"],
)
def test_each_question_gets_its_own_answer(edit, expected):
    submitted = copy.deepcopy(GIVEN)
    edit(submitted["cells"])
    found = written.written_answers(*(notebooks.parse(json.dumps(one).encode()).prose for one in (GIVEN, submitted)))
    assert [(one.question, one.text) for one in found] == list(zip(["Why?", "When?"], expected, strict=True))


def test_an_editions_link_to_the_next_lesson_is_no_answer():
    given = GIVEN | {"cells": GIVEN["cells"][:2]}
    submitted = copy.deepcopy(given)
    navigation._end_with(submitted["cells"], "Next: [61 · Essay](61_essay.ipynb).")
    [found] = written.written_answers(*(notebooks.parse(json.dumps(one).encode()).prose for one in (given, submitted)))
    assert found.text == ""
