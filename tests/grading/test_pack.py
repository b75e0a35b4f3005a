"""`pack` gives a learner one file, in which the grader finds what the command reported."""

import subprocess
import sys
import zipfile

import pytest

from labsupport import cli, environment, locations
from labsupport.instructor.edition import edition
from labsupport.notebook import record
from tests.grading.test_layouts import (
    BLANK,
    CONFIG,
    OUTDATED,
    RIGHT,
    WAYS,
    node,
    notebook,
    on_canvas,
    parsed,
    value_of,
    write,
)

START = "lessons/00_start_here.ipynb"
WITH_MODULE = {START: notebook("00", answer=node("from config import VALUE", "Echoer")), "lessons/config.py": CONFIG}


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """Work in the working folder of an installed package."""
    monkeypatch.setattr(locations, "INSTALLED", True)
    monkeypatch.setattr(environment, "enter", lambda argv: None)
    monkeypatch.chdir(tmp_path)
    write(tmp_path, {locations.RECORD_FILE: "{}", START: notebook("00")})
    return tmp_path


def graded_values(archive):
    works, refused = parsed(on_canvas({archive.name: archive.read_bytes()}))
    assert not refused
    return [value_of(work.exercises[0]) for work in works if work.begun]


@pytest.mark.parametrize("way", ["raft_node.py", "package", "absolute import", "subpackage", "module above", "facade"])
@pytest.mark.parametrize("named", [[], ["."]])
def test_the_grader_runs_a_packed_project(folder, way, named):
    write(folder / "lessons", BLANK)
    write(folder, WAYS[way])
    assert cli.main(["pack", "17", *named]) == 0
    assert graded_values(folder / "17_raft_project_submission.zip") == [1]


@pytest.mark.parametrize("words", [["00", "17"], ["0,17"], ["00", "17", START, "raft.py"]])
def test_the_lessons_of_a_week_are_packed_together(folder, words):
    write(folder, WITH_MODULE | {"raft.py": RIGHT})
    assert cli.main(["pack", *words]) == 0
    assert graded_values(folder / "00_start_here_17_raft_project_submission.zip") == [1, 1]


@pytest.mark.parametrize(("files", "status"), [(WITH_MODULE, 0), ({"raft.py": RIGHT}, 0), ({}, 1)])
def test_a_lesson_that_was_not_reached_is_no_problem_unless_nothing_has_an_answer(folder, capsys, files, status):
    write(folder / "lessons", BLANK)
    write(folder, files)
    assert cli.main(["pack", "00", "17"]) == status
    printed = capsys.readouterr().out
    assert (printed.count("Warning"), "\nSubmit " in printed) == (status, not status)


def test_a_warning_follows_the_lesson_that_it_concerns(folder, capsys):
    write(folder / "lessons", BLANK)
    write(folder, {START: WITH_MODULE[START], "raft.py": RIGHT})
    assert cli.main(["pack", "00", "17"]) == 1
    printed = capsys.readouterr().out
    assert printed.index("  00.1 ") < printed.index("imports config") < printed.index("  17.1 ")


def test_only_needed_files_are_packed_and_a_second_run_replaces_the_archive(folder):
    assert cli.main(["pack", "0", "--out", "work.zip"]) == 1
    write(folder, WITH_MODULE | {"lessons/old/config.py": OUTDATED, "private.py": "KEY = 1", "raft.py": RIGHT})
    assert cli.main(["pack", "0", "--out", "work.zip"]) == 0
    with zipfile.ZipFile("work.zip") as archive:
        assert archive.namelist() == list(WITH_MODULE)


@pytest.mark.parametrize(
    ("files", "words", "status", "message"),
    [
        ({START: WITH_MODULE[START]}, ["00"], 1, "imports config"),
        ({"raft.py": node("def oops(:")}, ["17"], 1, "raft.py is not valid Python"),
        ({START: notebook("00")[:5000]}, ["00"], 2, "truncated"),
        ({"mine.zip": "mine"}, ["00", "--out", "mine.zip"], 2, "did not write it"),
        ({"raft.py": RIGHT}, ["17", "--out", "raft.py"], 2, "not a zip file"),
        ({}, ["17"], 2, "name your file"),
        ({}, ["17", START], 2, "belongs to lesson 00"),
        ({}, ["17", "absent.py"], 2, "cannot be read"),
    ],
)
def test_a_problem_is_explained_and_no_file_is_lost(folder, capsys, files, words, status, message):
    write(folder, files)
    assert cli.main(["pack", *words]) == status
    assert message in "".join(capsys.readouterr())
    assert {name: (folder / name).read_text() for name in files} == files


def test_pack_works_in_the_learners_edition_whose_lessons_are_edited_in_place(tmp_path):
    write(tmp_path, edition.given_out() | WITH_MODULE)
    program = "from labsupport import cli; cli.environment.enter = lambda argv: None; exit(cli.main(['pack', '00']))"
    done = subprocess.run([sys.executable, "-c", program], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "Echoer, using config.py" in done.stdout
    assert "no answer (the exercise cell has not been changed)" in done.stdout
    assert graded_values(tmp_path / "00_start_here_submission.zip") == [1]


@pytest.mark.parametrize(("outcomes", "is_worse"), [("pass fail", True), ("pass unknown", False), ("fail", False)])
def test_a_check_that_did_worse_than_an_earlier_one_is_mentioned(folder, monkeypatch, capsys, outcomes, is_worse):
    monkeypatch.delenv(record.ENVIRONMENT)
    write(folder, WITH_MODULE)
    for outcome in outcomes.split():
        record.add("check", exercise="00.1", outcome=outcome)
    assert cli.main(["pack", "00"]) == 0
    assert ("00.1 passed earlier, but its latest check did not." in capsys.readouterr().out) == is_worse
