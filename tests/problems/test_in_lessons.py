"""The lessons' practice cells run on their own, and whatever a learner types there leaves grades and updates intact."""

import copy
import json

import pytest

from labsupport import practice
from labsupport.documents.versions import cell_digest, source_of
from labsupport.lessons import catalogue
from labsupport.submissions.assemble import Pristine
from labsupport.submissions.notebooks import read
from labsupport.workspace.merge import merge
from tests.support import given


def practice_cells(notebook):
    return [cell for cell in notebook["cells"] if "practice" in cell["metadata"].get("tags", ())]


def load(folder, lesson):
    return json.loads(given.source_of(f"{folder}/{lesson.notebook}.ipynb").read_text("utf-8"))


def test_a_practice_cell_needs_no_other_cell_and_has_a_blank_for_each_part():
    cells = [cell for lesson in catalogue.lessons() for cell in practice_cells(load("lessons", lesson))]
    assert cells
    for cell in cells:
        imports, call = source_of(cell).split("\n\n")
        assert imports == "from labsupport import practice"
        for name, mark in eval(call, {"practice": practice}).marks.items():
            assert f'{name}=""' in call
            assert mark.status == "unanswered"


@pytest.mark.parametrize("typed", ['"n1, n2"', "n1", "A -> B"], ids=["an answer", "a NameError", "a SyntaxError"])
def test_the_grader_ignores_a_practice_answer_and_an_update_keeps_it(typed):
    lesson = catalogue.lesson("07")
    original = load("solutions", lesson)
    edited = copy.deepcopy(original)
    for cell in practice_cells(edited):
        cell["source"] = source_of(cell).replace('""', typed)
    assert edited != original

    pristine = Pristine.of(lesson)
    before, after = (list(pristine.assemble(read(json.dumps(one).encode())[0])) for one in (original, edited))
    assert before == after != []

    base = {cell["id"]: cell_digest(cell) for cell in original["cells"]}
    original["cells"][0]["source"] = "# A new title"
    assert practice_cells(json.loads(merge(edited, original, base).data)) == practice_cells(edited)
