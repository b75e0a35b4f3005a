"""A project can be solved in a notebook or in a Python file, and checked and graded either way.

The project is the manual's token server with two milestones, because it is much quicker to judge than Raft.
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import zipfile

import nbformat
import pytest

from labsupport import LearnerError, check_file, replay
from labsupport.environment import ROOT
from labsupport.instructor.grading import collect
from labsupport.instructor.grading.intake import submissions
from labsupport.lessons import catalogue
from labsupport.notebook.answer_file import AnswerFile
from labsupport.submissions.assemble import Assembled
from tests.test_own_exercise import CALL, FORGETFUL, LESSON, NOTEBOOK, SETUP, SOLUTION, labsupport, write_course

FILE = "token_server.py"
PROJECT = f"""{LESSON}
import dataclasses

FIRST = LESSON.exercises[0]
LESSON = dataclasses.replace(
    LESSON, project_file="{FILE}", exercises=(FIRST, dataclasses.replace(FIRST, id="50.2", points=4))
)
"""
MAIN_BLOCK = '\nif __name__ == "__main__":\n    raise SystemExit("the main block ran")\n'
RIGHT = f"{SETUP}\n{SOLUTION}\n{MAIN_BLOCK}"
WRONG = f"{SETUP}\n{FORGETFUL}\n"


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    folder = write_course(tmp_path_factory.mktemp("project"), lesson=PROJECT, solution=f"{SETUP}\n{SOLUTION}")
    solved = nbformat.read(folder / "solutions" / NOTEBOOK, 4)
    solved.cells.append(nbformat.v4.new_code_cell(CALL.replace("50.1", "50.2"), metadata={"tags": ["check"]}))
    nbformat.write(solved, folder / "solutions" / NOTEBOOK)
    released = labsupport("release", "--extra", folder)
    assert released.returncode == 0, released.stderr
    return folder


@pytest.fixture
def project(course, tmp_path, monkeypatch):
    """Add the project to the catalogue, and work in an empty directory."""
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))
    monkeypatch.chdir(tmp_path)
    catalogue.add_lessons(course / "lessons" / "lab_checks")
    yield tmp_path
    catalogue._use(None)


def run_check(*words):
    command = [sys.executable, "-m", "labsupport", "check", *words]
    return subprocess.run(command, env=os.environ | {"PYTHONPATH": str(ROOT)}, capture_output=True, text=True)


def test_a_learner_creates_the_file_and_checks_it_in_a_terminal(project):
    assert run_check("50", "--starter").returncode == 0
    assert "ctx.save" not in (project / FILE).read_text()
    unsolved = run_check("50.1")
    assert (unsolved.returncode, unsolved.stdout.split()[:3]) == (1, ["NOT", "STARTED", "50.1"])

    (project / FILE).write_text(WRONG)
    failed = run_check("50.2", FILE, "--report", "result.html")
    assert (failed.returncode, failed.stdout.split()[:2]) == (1, ["FAIL", "50.2"])
    assert "<svg" in (project / "result.html").read_text()
    assert "data-run=" in (project / "result.html").read_text()

    (project / FILE).write_text(RIGHT)
    passed = run_check("50")
    assert passed.returncode == 0, passed.stdout + passed.stderr
    assert passed.stdout.endswith("2 of 2 exercises passed.\n")
    assert (project / "progress.jsonl").read_text().count('"pass"') == 2

    refused = run_check("50", "--starter")
    assert refused.returncode == 2
    assert (project / FILE).read_text() == RIGHT


def test_the_replay_call_of_a_failure_works_and_reads_the_file_again(project):
    (project / "my work.py").write_text(WRONG)
    card = check_file("50.1", "my work.py")
    assert card.verdict.misconception == "forgets_on_restart"
    assert card.solution == ""
    call = card.verdict.again.removesuffix(".trace")
    assert eval(call, {"replay": replay}).violation is not None
    (project / "my work.py").write_text(RIGHT)
    assert eval(call, {"replay": replay}).violation is None


@pytest.mark.parametrize("has_init", [True, False], ids=["regular package", "namespace package"])
def test_a_replay_reads_an_edited_module_of_a_package_again(tmp_path, has_init):
    """The edit keeps the file's size and modification time, so Python's bytecode cache does not notice it."""
    package = tmp_path / "edited_settings"
    package.mkdir()
    if has_init:
        (package / "__init__.py").touch()
    (tmp_path / "edited_node.py").write_text("from edited_settings import limits\nRETRIES = limits.RETRIES")
    for retries in (1, 2):
        (package / "limits.py").write_text(f"RETRIES = {retries}")
        os.utime(package / "limits.py", (1_000_000, 1_000_000))
        assert AnswerFile(tmp_path / "edited_node.py").objects(["RETRIES"]) == [retries]


def test_a_project_file_may_import_modules_from_its_folder(project):
    (project / "src").mkdir()
    (project / "src" / "token_messages.py").write_text(SETUP)
    (project / "src" / FILE).write_text(f"from token_messages import *\n{SOLUTION}")
    assert check_file("50.1", project / "src" / FILE)


@pytest.mark.parametrize("has_init", [True, False], ids=["regular package", "namespace package"])
def test_a_project_file_may_import_a_package_through_another_module(project, has_init):
    package = project / "src" / "protocol"
    package.mkdir(parents=True)
    if has_init:
        (package / "__init__.py").touch()
    (package / "messages.py").write_text(SETUP)
    (project / "src" / "common.py").write_text("from protocol.messages import *")
    (project / "src" / FILE).write_text(f"from common import *\n{SOLUTION}")
    assert check_file("50.1", project / "src" / FILE)


def test_only_the_modules_that_a_file_imports_are_read(tmp_path, monkeypatch):
    sources = {"main.py": b"import first, binary", "first.py": b"import second", "second.py": b"", "unrelated.py": b""}
    for name, source in (sources | {"binary.py": b"\xff\xfe"}).items():
        (tmp_path / name).write_bytes(source)
    read = set()
    read_bytes = pathlib.Path.read_bytes
    monkeypatch.setattr(pathlib.Path, "read_bytes", lambda path: read.add(path.name) or read_bytes(path))
    assert set(AnswerFile(tmp_path / "main.py").files) == {"main.py", "first.py", "second.py"}
    assert "second.py" in read and "unrelated.py" not in read


def test_a_file_gets_another_hash_function_in_each_process(project):
    card = check_file("07.1", ROOT / "tests" / "exercises" / "07.1" / "wrong" / "hash_of_one_process.py")
    assert card.verdict.misconception == "hash_of_one_process"


def test_a_project_file_that_another_project_imports_does_not_make_its_lesson_assigned():
    def work(learner, number, source, modules=()):
        answers = [Assembled(f"{number}.1", files=dict(modules), code=source)]
        hand_in = submissions.HandIn(submissions.Owner(learner), download="canvas")
        return collect.Notebook(hand_in, "file.py", "digest", number, (), answers)

    raft = "class RaftNode: pass"
    store = "from raft import RaftNode\nclass Controller: pass"
    assert collect.assigned_lessons([work("ada", "17", raft), work("ada", "18", store, {"raft.py": raft})]) == {
        ("canvas", "18")
    }
    assert len(collect.assigned_lessons([work("ada", "17", raft), work("ada", "18", "class Controller: pass")])) == 2


@pytest.mark.parametrize(
    ("name", "data", "message"),
    [
        ("absent.py", None, "cannot be read"),
        (FILE, b"class TokenServer(:", "not valid Python"),
        (FILE, RIGHT.encode("utf-16"), "save it as UTF-8"),
        (FILE, b"#" * 100_001, "the grader accepts at most"),
        ("work.ipynb", b"{}", "is a notebook"),
    ],
    ids=["absent", "syntax error", "UTF-16", "too large", "notebook"],
)
def test_a_file_that_cannot_be_checked_is_explained(project, name, data, message):
    if data is not None:
        (project / name).write_bytes(data)
    with pytest.raises(LearnerError, match=message):
        check_file("50.1", name)


@pytest.mark.parametrize(
    ("names", "owners"),
    [
        (["ada_token_server.py", "ben-token_server (1).py"], ["ada", "ben"]),
        (["ada/token_server.py", "ben/src/token_server.py"], ["ada", "ben"]),
        (["Section A/ada/token_server.py", "Section B/ben/token_server.py"], ["ada", "ben"]),
        (["token_server.py", "util.py"], ["download", "download"]),
        (["token_server_v2.py", "test_token_server.py", "my_token_server.py"], ["download"] * 3),
        (["lessons/50_tokens.ipynb", "labsupport/lessons/l10_raft/token_server.py"], ["download"] * 2),
        (["mytoken_server.py", "ben.ipynb"], ["mytoken_server", "ben"]),
    ],
)
def test_the_project_name_is_not_mistaken_for_a_learner(project, names, owners):
    assert [one.owner.name for one in submissions.owners(names, "download", ["50_tokens"])] == owners


def test_the_grader_accepts_files_notebooks_and_archives(course, tmp_path):
    def submit(name, text):
        path = tmp_path / "class" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text if isinstance(text, bytes) else text.encode())
        return path

    def notebook_with(source):
        notebook = nbformat.read(course / "lessons" / NOTEBOOK, 4)
        notebook.cells[1].source = source
        return nbformat.writes(notebook)

    submit(f"ada/{FILE}", RIGHT.replace("\n", "\r\n").encode("utf-8-sig"))
    submit(f"ben_{FILE}", WRONG)
    submit(f"cy/{NOTEBOOK}", notebook_with(f"{SETUP}\n{SOLUTION}"))
    shutil.copy(course / "lessons" / NOTEBOOK, submit(f"dee/{FILE}", RIGHT).parent)
    with zipfile.ZipFile(tmp_path / "class" / "eve.zip", "w") as archive:
        archive.writestr(f"project/{FILE}", f"from messages import *\n{SOLUTION}")
        archive.writestr("project/messages.py", SETUP)
    submit(f"flo/{NOTEBOOK}", notebook_with(f"%%writefile {FILE}\n{RIGHT}"))
    submit("ivy/token_server_final.py", "from implementation import *")
    submit("ivy/implementation.py", RIGHT)
    shutil.copy(course / "lessons" / NOTEBOOK, tmp_path / "class" / "ivy")
    for folder, source in {"jo": RIGHT, "jo/old": WRONG}.items():
        submit(f"{folder}/{FILE}", "from implementation import TokenServer")
        submit(f"{folder}/implementation.py", source)
    notebook = nbformat.reads(notebook_with(f"%%writefile {FILE}\nfrom implementation import TokenServer"), 4)
    notebook.cells.insert(0, nbformat.v4.new_code_cell(f"%%writefile implementation.py\n{RIGHT}"))
    submit(f"kim/{NOTEBOOK}", nbformat.writes(notebook))
    submit(f"gus/{FILE}", RIGHT.encode("utf-16"))
    submit(f"hal/{FILE}", "print('something else')")

    graded = labsupport("grade", tmp_path / "class", "--seed=7", "--out", tmp_path / "out", "--extra", course, "--json")
    assert graded.returncode == 1, graded.stdout + graded.stderr
    points = {
        learner["learner"]: [mark["points"] for lesson in learner["lessons"] for mark in lesson["exercises"]]
        for learner in json.loads(graded.stdout)["learners"]
    }
    solved = {"ada", "cy", "dee", "eve", "flo", "ivy", "jo", "kim"}
    assert {name for name, marks in points.items() if marks == [3, 4]} == solved
    assert points["ben"] == [0, 0]
    assert "the project file cannot be read" in graded.stdout
    assert "a file that defines the classes that the lesson states" in graded.stdout
