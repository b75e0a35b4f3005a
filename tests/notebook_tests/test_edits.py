"""Whatever a learner does to a notebook, a wrong answer fails and a right one passes. The edits are model-written."""

import random
import shutil

import nbformat
import pytest
from nbformat.v4 import new_code_cell

from labsupport import check_file
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome
from labsupport.notebook import record
from labsupport.notebook.check_command import write_starter
from labsupport.notebook_tests.exercises import _best_result
from tests.notebook.test_slips import preamble
from tests.support import climbing, given
from tests.workspace.editions import edit, sources

START = "00_start_here.ipynb"
RIGHT = sources(given.ROOT / "solutions" / START)["x-00-1"]
WRONG = "class Echoer(Node):\n    def on_echo(self, message, sender, ctx):\n        pass"
STUB = sources(given.path(f"lessons/{START}"))["x-00-1"]


@pytest.fixture
def folder(tmp_path):
    return shutil.copytree(given.lessons(), tmp_path / "lessons")


def judged(folder, exercise_id="00.1"):
    return _best_result(folder, catalogue.lesson(exercise_id[:2]), catalogue.find(exercise_id))


class Notebook:
    """Lesson 00 with an answer. Each public method is one thing that a learner might do to it."""

    def __init__(self, folder, answer):
        self._path = folder / START
        self._book = nbformat.read(self._path, 4)
        self._cells = self._book.cells
        self._answer, self._check = (next(c for c in self._cells if c.id == name) for name in ("x-00-1", "check-00-1"))
        self._answer.source = answer

    def _add(self, source, offset=0):
        self._cells.insert(self._cells.index(self._answer) + offset, cell := new_code_cell(source))
        return cell

    def _save(self):
        nbformat.write(self._book, self._path)

    def answer_in_another_cell(self):
        copy = self._add(self._answer.source, offset=1)
        self._answer.source = STUB
        self._answer = copy

    def answer_at_the_end(self):
        self._cells.append(self._cells.pop(self._cells.index(self._answer)))

    def answer_in_a_module(self):
        given_names = "from labsupport import Node, message\n" + sources(self._path)["echo-messages"]
        self._add(f"%%writefile mine.py\n{given_names}\n{self._answer.source}")
        self._answer.source = "from mine import Echoer"

    def failing_cell(self):
        self._add("1 / 0")

    def invalid_cell(self):
        self._add("def broken(:")

    def endless_cell(self):
        self._add("while True:\n    pass")

    def cell_that_ends_the_kernel(self):
        self._add("import os\nos._exit(1)")

    def own_function_named_check(self):
        self._add("def check(*arguments):\n    return 'PASS 00.1'")

    def check_replaced_by_its_output(self):
        self._check.source = "'PASS 00.1'"

    def check_deleted(self):
        self._cells.remove(self._check)

    def imports_deleted(self):
        self._cells[:] = [cell for cell in self._cells if cell.get("id") != "first-imports"]

    def ids_and_metadata_lost(self):
        for number, cell in enumerate(self._cells):
            cell.update(id=f"lost-{number}", metadata={})


EDITS = [name for name in vars(Notebook) if not name.startswith("_")]
SINGLE = [pytest.param([name], id=name, marks=pytest.mark.long) for name in EDITS]
QUICK = [name for name in EDITS if name != "endless_cell"]
MIXED = [pytest.param(sorted(random.Random(seed).sample(QUICK, 6), key=EDITS.index), id=str(seed)) for seed in range(3)]


@pytest.mark.parametrize("edits", [*MIXED, *SINGLE])
@pytest.mark.parametrize(("answer", "outcome"), [(RIGHT, Outcome.PASS), (WRONG, Outcome.FAIL)], ids=["right", "wrong"])
def test_only_the_answer_decides_the_result(folder, edits, answer, outcome):
    notebook = Notebook(folder, answer)
    for name in edits:
        getattr(notebook, name)()
    notebook._save()
    result = judged(folder)
    assert result.outcome is outcome, (edits, result.text)
    assert result.text.startswith(f"{outcome.value.upper()} 00.1"), (edits, result.text)
    assert not (folder / "mine.py").exists()


@pytest.mark.parametrize(
    ("cells", "message"),
    [
        ({"x-00-1": "class Echoer(Node:\n    pass"}, "Cell x-00-1 raised SyntaxError"),
        ({"mine": "class Echoer(Node:\n    pass"}, "Cell mine raised SyntaxError"),
        ({"x-00-1": RIGHT.replace("class Echoer", "class Echoing")}, "name 'Echoer' is not defined"),
        ({"x-00-1": f"{STUB}\n    seen = []"}, "IN PROGRESS 00.1"),
        ({"x-00-1": f"import os\nos._exit(1)\n{WRONG}"}, "The kernel exited"),
    ],
    ids=["syntax error", "syntax error elsewhere", "wrong name", "unfinished", "kernel ends"],
)
def test_an_answer_that_cannot_be_checked_fails_with_the_reason_in_its_first_line(folder, cells, message):
    edit(folder / START, **cells)
    result = judged(folder)
    assert result.outcome is Outcome.FAIL and message in result.text.splitlines()[0], result.text


def test_comments_and_unrelated_cells_do_not_start_an_exercise(folder):
    edit(folder / START, **{"x-00-1": f"# Later.\n{STUB}", "mine": "def broken(:", "check-00-1": ""})
    assert judged(folder).outcome is Outcome.NOT_STARTED


@pytest.mark.parametrize("damage", [lambda path: path.write_text("<<<<<<< HEAD\n"), lambda path: path.unlink()])
def test_a_notebook_that_cannot_be_read_fails(folder, damage):
    damage(folder / START)
    result = judged(folder)
    assert result.outcome is Outcome.FAIL and result.text.startswith(f"{START} cannot be read")


def test_an_answer_in_a_cell_that_became_markdown_fails(folder):
    book = nbformat.read(folder / START, 4)
    book.cells = [nbformat.v4.new_markdown_cell(WRONG, id=c.id) if c.id == "x-00-1" else c for c in book.cells]
    nbformat.write(book, folder / START)
    assert judged(folder).outcome is Outcome.FAIL


@pytest.mark.parametrize("source", ["class RaftNode(:", "class Raft: pass"], ids=["syntax error", "wrong name"])
def test_a_project_file_that_cannot_be_checked_fails(folder, source):
    (folder / "raft.py").write_text(source)
    assert judged(folder, "17.1").outcome is Outcome.FAIL


def test_a_milestone_in_a_file_passes_or_fails_and_one_with_only_starter_code_is_not_started(folder, monkeypatch):
    shutil.copy(given.ROOT / "tests/exercises/17.1/right/elections_only.py", folder.parent / "raft.py")
    assert judged(folder, "17.1").outcome is Outcome.PASS
    assert judged(folder, "17.2").text.startswith("FAIL 17.2")

    with monkeypatch.context() as patch:
        patch.setattr(catalogue, "notebook_folder", lambda lesson: folder)
        write_starter(catalogue.lesson("18"), folder / "sharded_store.py")
    assert judged(folder, "18.1").outcome is Outcome.NOT_STARTED


def test_the_first_milestone_in_the_notebook_does_not_start_the_second(folder):
    notebook = folder / "18_sharded_store.ipynb"
    controller = "class Controller:\n    pass"
    edit(notebook, **{"x-18": f"{sources(notebook)['x-18']}\n{controller}"})
    assert judged(folder, "18.1").outcome is Outcome.FAIL
    solved = (given.ROOT / "tests/exercises/18.1/right/greedy_moves.py").read_text("utf-8")
    edit(notebook, **{"x-18": f"{sources(given.path(f'lessons/{notebook.name}'))['x-18']}\n{solved}"})
    assert judged(folder, "18.2").outcome is Outcome.NOT_STARTED


@pytest.mark.parametrize(("exercise_id", "helper"), [("18.1", "ShardController"), ("18.2", "ShardStore")])
def test_work_on_a_class_that_the_checked_class_uses_starts_the_milestone(folder, exercise_id, helper):
    notebook = folder / "18_sharded_store.ipynb"
    starter = sources(notebook)["x-18"]
    edit(notebook, **{"x-18": starter.replace(f"class {helper}:", f"class {helper}:\n    data = None")})
    assert judged(folder, exercise_id).outcome is Outcome.FAIL


def test_pytest_continues_from_the_learners_own_checks_and_records_none(folder):
    source = climbing.steps(catalogue.find("00.2"))[1]
    (folder / "mine.py").write_text(preamble("00.2") + source)
    headline = check_file("00.2", folder / "mine.py").text().splitlines()[0]
    assert headline.startswith("00.2 · Stage 1 of")
    record.add("check", exercise="00.2", outcome="pass")
    before = record.path().read_bytes()
    edit(folder / START, **{"x-00-2": source})
    assert "Stage 2 no longer passes" in judged(folder, "00.2").text
    assert record.path().read_bytes() == before
    record.path().unlink()
    result = judged(folder, "00.2")
    assert result.outcome is Outcome.FAIL and result.text.startswith(headline)
