"""No rule for slips blames right code, whether it is supplied, half-written or finished."""

import ast
import json
import random
import re

import pytest

from labsupport.documents import conversion
from labsupport.lessons import catalogue
from labsupport.notebook import slips
from labsupport.notebook.slips.code import Code
from tests.lessons.edited_solution import full_source
from tests.releases.stored import all_notebooks
from tests.support.exercise_folders import FOLDERS
from tests.support.judging import exercises_of

NOTEBOOKS = [catalogue.solved_notebook(lesson) for lesson in (*catalogue.lessons(), *catalogue.UNGRADED)]
DRAFTS = 3
UNWRITTEN_SHARE = 0.3


def exercise_cells(notebooks):
    for path in notebooks:
        for cell in json.loads(path.read_bytes())["cells"]:
            if "exercise" in cell["metadata"].get("tags", ()):
                lesson, _, number = cell["id"].upper().removeprefix("X-").partition("-")
                yield f"{lesson}.{number or 1}", cell  # The milestones of a project share a cell.


def assert_no_slips(answers):
    """Search pairs of an exercise's ID and a source. Every name counts as defined by another cell."""
    blamed = []
    assert answers
    for name, source in sorted(set(answers)):
        code = Code({"answer.py": source}, namespace=re.findall(r"\w+", source))
        blamed += [f"{name}: {slip}" for slip in slips.in_source(catalogue.find(name), code)]
    assert not blamed, "\n".join(blamed)


def half_written(source, seed):
    """Return `source` without some methods, and without some statements of the remaining functions."""
    generator = random.Random(seed)
    tree = ast.parse(source)
    for node in ast.walk(tree):
        if isinstance(node, ast.stmt) and hasattr(node, "body"):
            node.body = [one for one in node.body if generator.random() > UNWRITTEN_SHARE] or [ast.Pass()]
    return ast.unparse(tree)


def test_no_starter_of_any_release_has_a_slip():
    cells = exercise_cells([*NOTEBOOKS, *all_notebooks()])
    assert_no_slips([(name, conversion.learners_source(cell)) for name, cell in cells])


@pytest.mark.parametrize("folder", ["steps", "right", "production"])
def test_no_stored_step_or_right_answer_has_a_slip(folder):
    assert_no_slips([(exercises_of(path)[0].id, full_source(path)) for path in FOLDERS.glob(f"*/{folder}/*.py")])


def test_no_reference_has_a_slip_while_it_is_being_written():
    finished = [(name, "".join(cell["source"])) for name, cell in exercise_cells(NOTEBOOKS)]
    drafts = [(name, half_written(source, f"{name} {seed}")) for name, source in finished for seed in range(DRAFTS)]
    assert_no_slips(finished + drafts)


@pytest.mark.parametrize(
    "draft",
    [
        "def on_start(self, ctx):\n    self.promises = {}\n    return self.promised",
        "def on_start(self, ctx):\n    self.promised = ctx.load('promised')\n    ctx.save(ballot=1)",
        "def prepare(self, ctx):\n    ballot = self.ballot + 1",
        "def call(self):\n    for attempt in range(3):\n      reply = self.send()\n      return reply",
    ],
)
def test_a_model_written_draft_has_no_slip(draft):
    assert_no_slips([("11.1", f"class Paxos(Node):\n  {draft}")])
