"""A learners' edition has none of the instructor's tools, and needs none."""

import json
import re
import subprocess
import sys
import zipfile

import pytest

from labsupport import build, locations
from labsupport.cli import overview
from labsupport.instructor.edition import edition
from labsupport.lessons import catalogue
from tests.workspace.editions import LESSON, edit, sources


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    folder = tmp_path_factory.mktemp("edition") / "course"
    edition.write(folder, catalogue.chosen_lessons("00"))
    return folder


def run(course, *arguments, status=0):
    done = subprocess.run([sys.executable, "-m", "labsupport", *arguments], cwd=course, capture_output=True, text=True)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_it_has_the_code_hash_of_its_clone(course):
    with zipfile.ZipFile(course.with_suffix(".zip")) as archive:
        assert [name for name in archive.namelist() if locations.INSTRUCTORS_TOOLS in name] == []
    assert re.search(r"code \w+", build.describe())[0] in run(course, "--version")


def test_a_learner_can_solve_check_and_hand_in_an_exercise(course):
    solved = sources(catalogue.solved_notebook(catalogue.lesson("00")))
    solution = solved["x-00-1"]
    edit(course / LESSON, **{"x-00-1": solution})
    (course / "answer.py").write_text(f"from labsupport import Node, message\n{solved['echo-messages']}\n{solution}")
    assert "Hints for exercise 00.1" in run(course, "hint", "00.1")
    assert "PASS" in run(course, "check", "00.1", "answer.py")
    assert "00.2" in run(course, "progress")
    assert "1 passed" in run(course, "pytest", "lessons", "-k", "00.1")
    assert "00.1" in run(course, "pack", "00")
    run(course, "update", course.with_suffix(".zip"))
    assert sources(course / LESSON)["x-00-1"] == solution
    doctor = subprocess.run([sys.executable, "-m", "labsupport", "doctor", "--json"], cwd=course, capture_output=True)
    assert json.loads(doctor.stdout)["sandbox"] == ""


@pytest.mark.parametrize("command", overview.INSTRUCTORS_COMMANDS)
def test_an_instructors_command_says_where_to_find_it(course, command):
    assert "run it in a clone of the course's repository" in run(course, command, "--help", status=2)


@pytest.mark.parametrize("command", overview.DEVELOPERS_COMMANDS)
def test_a_developers_command_names_the_learners_own(course, command):
    (course / "tests").mkdir(exist_ok=True)  # A learner may have such a folder.
    printed = run(course, command, status=2)
    assert "labsupport doctor`" in printed and "labsupport pytest`" in printed


@pytest.mark.parametrize("words", ["pack 00 17", "check 17", "check 17 --starter"])
def test_a_lesson_that_was_not_handed_out_is_reported_as_such(course, words):
    assert "Lesson 17 is not in your copy of the course." in run(course, *words.split(), status=2)
