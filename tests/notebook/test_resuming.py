"""The cells that JupyterLab leaves out when a learner starts in the middle of a lesson are never needed later."""

import re

import nbformat

from labsupport import statements
from labsupport.environment.lab import CONFIGURATION
from labsupport.notebook import sittings
from tests import given

SCRIPT = (CONFIGURATION / "labextensions" / "labsupport-resuming" / "resuming.js").read_text("utf-8")


def pattern(name):
    return re.compile(re.search(rf"const {name} = /(.*)/;", SCRIPT)[1])


def test_no_cell_that_is_left_out_defines_a_name_and_every_check_is_left_out():
    cells = [cell for path in given.lessons().glob("[0-9]*.ipynb") for cell in sittings.read_lesson(path)]
    left_out = [cell for cell in cells if pattern("JUDGES").match(cell.source)]
    assert left_out and [cell.id for cell in left_out if statements.bound(cell.source)] == []
    assert [cell.id for cell in cells if "check" in cell.tags and cell not in left_out] == []
    assert [cell.id for cell in cells if pattern("LEARNERS_ID").match(cell.id)] == []
    assert pattern("LEARNERS_ID").match(nbformat.v4.new_code_cell().id)


def test_no_later_cell_needs_a_name_that_only_the_last_live_experiment_defines():
    for path in given.lessons().rglob("[0-9]*.ipynb"):
        cells = sittings.read_lesson(path)
        for live in [cell for cell in cells if re.match(r"live(?!-helpers)\b", cell.id)][-1:]:
            [sitting] = [one for one in sittings._sittings(cells) if live in one]
            missing = set(statements.bound(live.source))
            for index, cell in enumerate(sitting):
                if cell is not live:
                    missing -= statements.bound(cell.source)
                if index > sitting.index(live):
                    used = [each.uses_now | each.uses_later for each in statements.statements(cell.source)]
                    assert not missing & set().union(*used), (path.name, cell.id)


def test_a_lesson_can_be_read_while_jupyter_saves_it(tmp_path):
    lesson = given.lessons() / "07_key_value.ipynb"
    (tmp_path / f".~{lesson.name}").write_bytes(lesson.read_bytes())
    (tmp_path / lesson.name).write_bytes(lesson.read_bytes()[:1000])
    assert sittings.read_lesson(tmp_path / lesson.name) == sittings.read_lesson(lesson) != []
