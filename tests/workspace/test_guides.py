"""The commands of the learner's, instructor's and contributor's guides run as printed, in a copy of the course."""

import csv
import re
import shutil
import subprocess
import sys

import pytest

from labsupport.environment import ROOT
from tests.grading.downloads import FIRST, zipped
from tests.support import given
from tests.support.manual import DOCS, PROGRAM, code_blocks, commands
from tests.workspace.clones import commit, git, write
from tests.workspace.editions import LESSON, edit, sources

SOLVED = sources(ROOT / "solutions" / FIRST)
WORKSHEET = b"""Identifier,Full name,Grade,Maximum Grade,Last modified (submission),Last modified (grade)
Participant 1,Jo Roe,,15,2027-03-14 12:00,-
Participant 2,Jane Doe,,15,-,-
"""
GRADEBOOK = b"""Student,ID,SIS User ID,SIS Login ID,Section,00 Start here (501)
    Points Possible,,,,,5.00
"Doe, Jane",101,,jdoe,A,4.00
"Roe, Jo",102,,jroe,A,
"Poe, Sam",103,,spoe,A,
"""


@pytest.fixture(autouse=True)
def own_settings(monkeypatch, tmp_path):
    monkeypatch.setenv("BROWSER", "true")
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))


@pytest.fixture
def course(tmp_path):
    return given.copy_course(tmp_path / "clone", "tests/")


def with_our_python(command):
    """Substitute the suite's Python, so that the copy of the course installs nothing."""
    return [sys.executable, *command[1:]] if command[0] in ("python3", ".venv/bin/python") else command


def run(command, folder, status=0):
    done = subprocess.run(
        with_our_python(command), cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, text=True
    )
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_a_learner_checks_a_project_submits_and_updates(course, tmp_path):
    lab, run_tests, _, starter, check, hint, pack, update, doctor = commands(DOCS / "learning.md")
    # These two start servers, so test_lab.py and test_doctor.py cover them.
    assert [lab, doctor] == [[*PROGRAM, "lab"], [*PROGRAM, "doctor"]]
    git(course, "init")
    commit(course, {".gitignore": (ROOT / ".gitignore").read_bytes()})
    git(tmp_path, "clone", "clone", "upstream")
    git(course, "remote", "add", "--fetch", "origin", "../upstream")
    git(course, "branch", "--set-upstream-to", "origin/" + git(course, "branch", "--show-current").strip())

    # The later blocks need a server, so tests/workbench/test_crashes.py runs them.
    calls = ['check("00.2", Pinger)', code_blocks(DOCS / "learning.md", "python")[0]]
    cells = ["from labsupport import Node, check, hint, message, progress", SOLVED["messages"], SOLVED["x-00-2"]]
    write(course, {"cells.py": "\n".join(cells + calls).encode()})
    assert "PASS" in run(["python3", "cells.py"], course)

    run(starter, course)
    assert "NOT STARTED" in run(check, course, status=1)
    assert "17.1" in (course / "run.html").read_text("utf-8")
    assert "Hints for exercise 17.1" in run(hint, course)

    edit(course / LESSON, **{"x-00-2": SOLVED["x-00-2"]})
    assert " 1 passed, 1 skipped" in run(run_tests, course)
    shutil.copy(ROOT / "solutions/01_why_distributed.ipynb", course / "lessons")
    run(pack, course)
    assert len(list(course.glob("*.zip"))) == 1

    commit(tmp_path / "upstream", {"syllabus.md": b"Week 2"})
    run(update, course)
    assert (course / "syllabus.md").exists()
    assert sources(course / LESSON)["x-00-2"] == SOLVED["x-00-2"]


def test_an_instructor_sets_up_a_term_and_grades_a_download_and_a_late_file(course):
    mkdir, copy, release, plan, grade, review, grade_late = commands(DOCS / "first-week.md")
    run(mkdir, course)
    run(copy, course)
    term = course / "results/term.toml"
    policy = term.read_text("utf-8").replace("# time_zone", "time_zone")
    term.write_text(policy.replace('# due = ""', 'due = "2027-03-14 23:59"'), "utf-8")
    run(release, course)
    assert (course / "course.zip").exists()
    (shown,) = code_blocks(DOCS / "first-week.md", "text")
    plan = [word for word in plan if word not in ("--class", "class.csv")]  # This instructor uses Moodle.
    assert shown.removesuffix("...\n") in run(plan, course)

    solved = (ROOT / "solutions" / FIRST).read_bytes()
    download = zipped({f"Jo Roe_1_assignsubmission_file/{FIRST}": solved})
    write(course, {"worksheet.csv": WORKSHEET})
    grade += ["--class", "worksheet.csv"]
    write(course / "submissions", {"week1.zip": download, f"Jane Doe/{FIRST}": solved})
    run([*grade, "--allow-unsandboxed"], course)
    with subprocess.Popen(with_our_python(review), cwd=course, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert any(line.startswith("Open http://127.0.0.1:") for line in server.stdout)
        finally:
            server.terminate()
    assert "1 mark has not been exported yet" in run([*grade_late, "--allow-unsandboxed"], course)
    run([*grade, "--allow-unsandboxed"], course)  # Like the Export page, this compares the marks with the worksheet.

    rows = csv.DictReader((course / "results/moodle_week-01.csv").read_text("utf-8-sig").splitlines())
    # Jane's file is late by two started days, at 10% each.
    assert {row["Full name"]: row["Grade"] for row in rows} == {"Jo Roe": "5.00", "Jane Doe": "4.00"}
    assert (course / "results/feedback_week-01.zip").exists()


def test_grade_prints_what_its_reference_shows(course):
    page = DOCS / "grading.md"
    first, _, resubmit, improve, export = commands(page)
    first_output, *later_outputs = code_blocks(page, "text")
    solved = (ROOT / "solutions" / FIRST).read_bytes()
    counts_duplicates = solved.replace(b"if message.number != self.current_number:", b"if False:")
    files = {
        f"week1/Jane Doe/{FIRST}": solved,
        f"week1/Jo Roe/{FIRST}": counts_duplicates,
        f"week1/Sam Poe/{FIRST}": (course / LESSON).read_bytes(),
        f"Jo Roe/{FIRST}": solved,
        f"Sam Poe/{FIRST}": solved,
    }
    write(course / "submissions", files)
    write(course, {"gradebook.csv": GRADEBOOK})
    options = ["--allow-unsandboxed", "--seed", re.search(r"seed (\d+)", first_output)[1]]
    assert first_output in run([*first, *options], course)

    with (course / "results/changes.csv").open("a") as changes:
        changes.write("Sam Poe,00,,1,,,,\n")
    run([*PROGRAM, "grade", "--out", "results", *options], course)
    for command, status, shown in zip([resubmit, improve, export], [0, 1, 1], later_outputs, strict=True):
        printed = run([*command, *options], course, status).splitlines()
        assert [line for line in shown.splitlines() if line not in printed] == []
    rows = csv.reader((course / "results/canvas_00.csv").read_text("utf-8-sig").splitlines()[2:])
    assert [(row[0], row[-1]) for row in rows] == [("Roe, Jo", "5.00")]


@pytest.mark.long
def test_a_contributor_releases_an_edit_and_tries_an_answer(tmp_path):
    release, record, test, try_answer, *_ = commands(DOCS / "contributing.md")
    course = given.copy_course(tmp_path / "clone")
    git(course, "init", "--initial-branch", "main")
    commit(course, {})
    # An edit of prose alone would run no notebook, and one that removes words would select each file that has them.
    before = sources(course / "solutions" / FIRST)
    edited = {"smallest": before["smallest"] + "\n\nA new paragraph.", "setup": before["setup"] + "\nprint('Ready')"}
    edit(course / "solutions" / FIRST, **edited)
    run(release, course)
    released = sources(course / LESSON)
    assert released["smallest"].endswith("A new paragraph.") and released["setup"] == edited["setup"]
    run(record, course)
    # Of the tests that the edit selects, one runs: that of the edited lesson, and of no other.
    tested = run([*test, "-n", "0", "-k", "test_a_lesson_runs_as_it_is_given_out"], course)
    assert " 1 passed" in tested and FIRST.removesuffix(".ipynb") in tested
    assert "FAIL" in run(try_answer, course)
