"""An answer that borrows the course's Raft is listed for review, and an independent one is not."""

import inspect
import json
import re
import subprocess
import sys

import pytest

from labsupport.instructor.grading.assembly.borrowing import PART_OF, borrowed
from labsupport.lessons import catalogue
from labsupport.lessons.l10_raft import raft
from labsupport.submissions.assemble import Assembled, Pristine
from labsupport.submissions.attempts import Part
from labsupport.submissions.notebooks import read
from tests.lessons.edited_solution import full_source
from tests.releases.stored import all_notebooks
from tests.support import given
from tests.support.judging import answer_files, misconception

RAFT = "labsupport.lessons.l10_raft.raft"
SUPPLIED = "labsupport.lessons.l18_sharded_store.supplied_raft"


def reason(exercise, source):
    return borrowed(Assembled(exercise, parts=(Part("cell", source),)))


@pytest.mark.parametrize(
    ("exercise", "source"),
    [
        ("17.1", f"from {SUPPLIED} import SuppliedRaft\nclass RaftNode(SuppliedRaft): pass"),
        ("17.2", f"from {SUPPLIED} import SuppliedRaft as RaftNode"),
        ("17.2", f"import {SUPPLIED} as given\nclass RaftNode(given.SuppliedRaft): pass"),
        ("17.2", f"Base = importlib.import_module('{SUPPLIED}').SuppliedRaft"),
        ("17.3", f"from {RAFT} import (\n    Log,\n    Raft as Inner,\n)\ndef make():\n    return Inner()"),
        ("17.3", f"from {RAFT} import *\nclass RaftNode(Mine, Server): pass"),
        ("10.1", f"from {RAFT} import Elections"),
        ("10.1", f"from {RAFT} import Elections\nclass Elections(Elections): pass"),
        ("10.1", f"from {RAFT} import WithoutClients\nclass Elections(WithoutClients): pass"),
        ("10.2", f"from {RAFT} import Raft\nclass Replication(Base):\n    is_up_to_date = Raft.is_up_to_date"),
    ],
)
def test_an_import_is_noticed_in_a_cell_and_in_a_module(exercise, source):
    assert "uses" in reason(exercise, source)
    assert "uses" in borrowed(Assembled(exercise, files={"helper.py": source}))
    assert not reason("18.2", source)


def test_a_renamed_copy_is_noticed():
    assert "contains" in reason("17.2", re.sub(r"self\.", "self.my_", inspect.getsource(raft)))
    for exercise, part in PART_OF.items():
        assert "contains" in reason(exercise, inspect.getsource(getattr(raft, part)).replace("Server", "Base"))


@pytest.mark.parametrize(
    "source",
    ["World(Raft).run()", "# Unlike Raft.propose", "class Raft(Node): pass\nRaftNode = Raft", "log = Log([])"],
)
def test_an_experiment_a_comment_and_an_own_class_are_not_borrowing(source):
    assert not reason("17.1", f"from {RAFT} import Log, Raft\n{source}")


def test_no_stored_right_answer_and_no_released_solution_is_listed():
    for exercise in [*PART_OF, "17.1"]:
        right = [path for path in answer_files(exercise) if misconception(path) is None]
        assert right and [path for path in right if reason(exercise, full_source(path))] == []
    notebooks = [*all_notebooks(), *catalogue.SOLUTIONS.glob("*.ipynb")]
    for path in [path for path in notebooks if path.match("1[07]_*")]:
        answers = Pristine.of(catalogue.lesson(path.name[:2])).assemble(read(path.read_bytes())[0])
        assert set(map(borrowed, answers)) == {""}, path


def test_grade_lists_a_borrowed_answer_that_passes(tmp_path):
    notebook = json.loads(given.path("lessons/10_raft.ipynb").read_text("utf-8"))
    (cell,) = [cell for cell in notebook["cells"] if cell["id"] == "x-10-1"]
    cell["source"] = "class Elections(Raft):\n    pass"
    folder = tmp_path / "class" / "ann"
    folder.mkdir(parents=True)
    (folder / "10_raft.ipynb").write_text(json.dumps(notebook))
    command = [sys.executable, "-m", "labsupport", "grade", "class", "--out", "out", "--only", "10.1"]
    command.append("--allow-unsandboxed")
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 1 and "uses Raft from the course's own Raft" in " ".join(done.stdout.split())
