"""No way of handing out the course includes what an instructor's commands have read or written inside it."""

from __future__ import annotations

import argparse
import io
import os
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from labsupport import cli
from labsupport.publish import shipped
from tests import given
from tests.packaging.test_installed import uv

# These are the arguments with which each command runs in lessons/. They use every option that takes a path.
RUNS = {
    "grade": [
        "download.zip inbox loose.py --out marks --class list.csv --changes edits.csv --extra ../../ours --only 00.1"
        " --allow-unsandboxed",
    ],
    "release": ["--for-learners solved --lessons 00,60 --solutions 00 60 --extra ../../ours"],
    "problems": ["--out exam --families paxos,faulty-rpc"],
    "lectures": ["--lessons 00"],
    "export": ["gradescope 00 --out autograder"],
    "site": ["--out website --cache cache --lessons 00"],
}
NEEDS_NO_RUN = {
    "review": "It writes only into the results folder of `grade`.",
    "grade-worker": "It writes only into temporary folders.",
    "grade --tls-ca": "It reads a public certificate.",
    "release --term": "It reads the term.toml of a results folder.",
}
# These are a learner's name and answer, a hidden test, a solution, and parts of an exam's key and of a lecture.
SECRET = re.compile(
    rb"Zelda|zelda|PLANTED_(?:ANSWER|COMMENT|TEST|SOLUTION)|<title>Key: Distributed|\"lecture_digest\": \"\w"
    rb"|id=\"reference-x|Compare with the reference solution to \d"
)
OWN = {
    "lessons/data/latencies.csv": b"ms\n12\n",
    "lessons/images/campus.png": b"picture",
    "lessons/tools.py": b"N = 3\n",
}
QUIZ = (
    "def majority(n):\n    ### BEGIN SOLUTION\n    return n // 2 + 1  # PLANTED_SOLUTION\n    ### END SOLUTION",
    "assert majority(3) == 2\n### BEGIN HIDDEN TESTS\nassert majority(4) == 3, 'PLANTED_TEST'\n### END HIDDEN TESTS",
)
# The website gets its real files, but no lesson is run, and neither Sphinx nor JupyterLite renders them.
WITHOUT_RENDERING = """
import shutil
cli.environment.add("site")
from labsupport.publish.site import lite, recordings
from labsupport.publish.site.book import builder
cli.programs.bring = lambda packages: None
recordings.is_recorded = lambda *_: True
recordings._run = lambda *_: {}
builder._run_sphinx = lambda source, html, static: shutil.copytree(source, html / "sources") and ""
lite.build = lambda recorded, out, cache: (lite._write_lessons(recorded, out), lite.course_wheel.write(out, recorded))
"""
HAS_SITE = sys.version_info >= (3, 11)


def labsupport(course, command, arguments):
    setup = "import sys\nfrom labsupport import cli\ncli.environment.enter = lambda argv: None\n"
    program = f"{setup}{WITHOUT_RENDERING * (command == 'site')}sys.exit(cli.main(sys.argv[1:]))"
    done = subprocess.run(
        [sys.executable, "-c", program, command, *shlex.split(arguments)],
        cwd=course / "lessons",
        env=os.environ | {"PYTHONPATH": str(course)},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
    )
    assert done.returncode in (0, int(command == "grade")), done.stdout + done.stderr
    return done.stdout


def write(folder, files):
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)


def unpacked(name, data):
    """Yield a file, or the files inside it if it is an archive."""
    if data.startswith(b"PK\x03\x04"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            members = {member: archive.read(member) for member in archive.namelist()}
    elif name.endswith(".tar.gz"):
        with tarfile.open(fileobj=io.BytesIO(data)) as archive:
            members = {member.name: archive.extractfile(member).read() for member in archive if member.isfile()}
    else:
        members = {}
    yield name, b"" if members else data
    for member, content in members.items():
        yield from unpacked(f"{name}/{member}", content)


def assert_clean(folder):
    """Assert that nothing below `folder` has a secret, or the name of something private. Return the files' names."""
    paths = [path for path in folder.rglob("*") if path.is_file()]
    files = dict(pair for path in paths for pair in unpacked(str(path.relative_to(folder)), path.read_bytes()))
    assert [name for name, data in files.items() if SECRET.search(name.encode() + data)] == []
    private = r"/(?:marks|inbox|solved|exam|slides|autograder|website|cache|download|list|edits|loose|moved-\w+)[/.]"
    assert [
        name for name in files if re.search(rf"(?:^|/)(?:lessons|docs|labsupport)(?:/images|/idl)?{private}", name)
    ] == []
    return list(files)


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    """Return a course without Git in which every command has run. Copies of their files lie in its other folders."""
    course = given.copy_course(tmp_path_factory.mktemp("private") / "course", "tests/")
    lessons = course / "lessons"
    ours = course.with_name("ours")
    quiz = new_notebook(cells=[new_markdown_cell("# Quorums"), *map(new_code_cell, QUIZ)])
    write(ours, {"solutions/60_quorums.ipynb": nbformat.writes(quiz).encode()})
    notebook = nbformat.read(given.path("lessons/00_start_here.ipynb"), 4)
    notebook.cells.append(new_code_cell("PLANTED_ANSWER = 1"))
    answer = nbformat.writes(notebook).encode()
    with zipfile.ZipFile(lessons / "download.zip", "w", zipfile.ZIP_DEFLATED) as download:
        download.writestr("Zelda Ames/work.ipynb", answer)
    submitted = {
        "inbox/Zelda Bell/work.ipynb": answer,
        "inbox/Zelda Bell/tools.py": OWN["lessons/tools.py"],
        "inbox/Zelda Cole/essay.txt": b"PLANTED_ANSWER",
        "loose.py": b"from labsupport import Node\nclass RaftNode(Node):\n    PLANTED_ANSWER = 1\n",
        "list.csv": b"name\nZelda Ames\nZelda Bell\nZelda Cole\n",
        "edits.csv": b"learner,lesson,points,late,comment\nZelda Ames,00,1,,PLANTED_COMMENT\n",
    }
    write(lessons, submitted)
    write(course, OWN)
    labsupport(course, "release", "--extra ../../ours")
    for command, runs in RUNS.items():
        for arguments in runs if HAS_SITE or command != "site" else ():
            labsupport(course, command, arguments)
    shutil.copytree(course / "lectures", lessons / "slides")

    originals = [lessons / name for name in ("marks", "inbox", "exam", "slides", "download.zip", "loose.py")]
    originals += [lessons / "marks" / name for name in ("grades.csv", "grades.json", "index.html", "learners")]
    for folder in (course / "docs", course / "labsupport", lessons / "images", lessons / "idl", ours / "lessons"):
        for number, path in enumerate(originals):
            (shutil.copytree if path.is_dir() else shutil.copy)(path, folder / f"moved-{number}{path.suffix}")
    return course


def test_every_command_of_an_instructor_and_every_path_that_it_takes_is_covered():
    parsers = {}
    cli._offer_instructors(lambda name, *_, **__: parsers.setdefault(name, argparse.ArgumentParser()))
    assert {*RUNS, *(name for name in NEEDS_NO_RUN if " " not in name)} == set(parsers)
    for command, runs in RUNS.items():
        options = [action.option_strings[0] for action in parsers[command]._actions if action.type is Path]
        unused = [f"{command} {option}" for option in options if option not in " ".join(runs).split()]
        assert set(unused) <= set(NEEDS_NO_RUN)


@pytest.mark.parametrize("options", ["", "--lessons tour", "--lessons tour,60 --extra ../../ours"])
def test_an_edition_has_nothing_private_and_the_instructor_sees_what_else_it_has(course, tmp_path, options):
    printed = labsupport(course, "release", f"--for-learners {tmp_path / 'edition'} {options}")
    names = assert_clean(tmp_path)
    assert {"edition/lessons/data/latencies.csv", "edition/lessons/tools.py"} < set(names)
    assert "left out lessons/marks/, because it holds marks" in printed
    assert "left out lessons/download.zip, because" in printed
    included = re.findall("^included your (.*)", printed, re.MULTILINE)
    quiz = ["lessons/60_quorums.ipynb", "lessons/lab_checks/l60_quorums/lesson.py"]
    included = [
        f"{line.rpartition('/')[0]}/{file}" for line in included for file in line.rpartition("/")[2].split(", ")
    ]
    expected = [*OWN, *quiz, "lessons/lab_checks/l60_quorums/questions.json"]
    assert sorted(included) == sorted(name for name in expected if f"edition/{name}" in names)


def test_an_autograder_has_nothing_private(course, tmp_path):
    labsupport(course, "export", f"gradescope 00 --out {tmp_path / 'upload'}")
    assert "upload/course/lessons/tools.py" in assert_clean(tmp_path)


@pytest.mark.skipif(not HAS_SITE, reason="building the website needs Python 3.11")
def test_the_website_and_the_browser_edition_have_nothing_private(course, tmp_path):
    printed = labsupport(course, "site", f"--out {tmp_path} --cache cache --lessons 00")
    assert {"lab/images/campus.png", "sources/lessons/images/campus.png"} < set(assert_clean(tmp_path))
    assert "left out lessons/marks/" in printed


@pytest.mark.parametrize("kind", ["--wheel", "--sdist"])
def test_a_package_has_nothing_private(course, tmp_path, kind):
    uv("build", kind, "--python", sys.executable, "--out-dir", tmp_path, cwd=course)
    assert any(name.endswith("lessons/data/latencies.csv") for name in assert_clean(tmp_path))


def test_the_list_of_the_courses_files_is_complete():
    names = {name for name in given.files() if name.partition("/")[0] in shipped.FOLDERS}
    assert names - shipped.listed() == set(), "add them to Git, and run: python3 -m labsupport.publish.shipped"


def test_a_package_built_from_an_edition_has_the_editions_files_and_no_later_submission(course, tmp_path):
    ours = shutil.copytree(course.with_name("ours"), tmp_path / "ours")
    write(ours, {"lessons/data/our [1] shop.sqlite": b"Git ignores this file.", "lessons/how.txt": b"BEGIN SOLUTION"})
    folder = tmp_path / "edition"
    labsupport(course, "release", f"--for-learners {folder} --lessons 00,60 --extra {ours} --include lessons/how.txt")
    released = {path.relative_to(folder).as_posix() for path in folder.rglob("*") if path.is_file()}
    answer = (course / "lessons/inbox/Zelda Bell/work.ipynb").read_bytes()
    write(folder, {"lessons/data/work.ipynb": answer, "lessons/data/essay.txt": b"PLANTED_ANSWER"})
    uv("build", "--python", sys.executable, "--out-dir", tmp_path / "dist", cwd=folder)
    names = {
        name.partition(".whl/")[2].replace("labsupport/course_files/", "") for name in assert_clean(tmp_path / "dist")
    }
    expected = {name for name in released if name.startswith(("lessons/", "docs/", "labsupport/"))}
    assert {"lessons/60_quorums.ipynb", "lessons/data/our [1] shop.sqlite", "lessons/how.txt"} < expected
    assert expected - names == {"labsupport/environment/jupyter/jupyter_labsupport.py"}  # It moves to the top level.
