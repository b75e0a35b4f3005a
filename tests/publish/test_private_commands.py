"""Each of the four outputs has the files that an adapted lesson needs, and none of the instructor's other files."""

from __future__ import annotations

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

from labsupport.documents import shipped
from labsupport.instructor.edition import selection
from tests.packaging.test_installed import RUN_NOTEBOOK, install, uv
from tests.publish.editing import append, change, text_cell
from tests.publish.test_selection import code_cell, write
from tests.support import given

SECRET = re.compile(rb"PLANTED_")
LESSON = "00_start_here.ipynb"
PRIVATE = ("marks.csv", "notes on learners.md", "exam/Final.docx", "key.py", "Untitled.ipynb", "raft.py", "settings.py")
NEEDED = {
    "lessons/data/latencies.csv": b"ms\n12\n",
    "lessons/images/our campus.png": b"picture",
    "lessons/idl/ledger.proto": b'syntax = "proto3";\nmessage Entry { int32 ms = 1; }\n',
    "docs/syllabus.md": b"# Syllabus\r\n<!-- not for learners -->\r\nPLANTED_SEED\r\n<!-- for all -->\r\n",
}
ADAPTATION = """\
from grpc_tools import protoc
from labsupport import course_file
assert protoc.main(["protoc", f"-I{course_file('idl')}", "--python_out=.", "ledger.proto"]) == 0
import ledger_pb2
assert ledger_pb2.Entry(ms=int(open("data/latencies.csv").read().split()[1])).ms == 12"""
QUIZ = (
    "def majority(n):\n    ### BEGIN SOLUTION\n    return n // 2 + 1  # PLANTED_SOLUTION\n    ### END SOLUTION",
    "assert majority(3) == 2\n### BEGIN HIDDEN TESTS\nassert majority(4) == 3, 'PLANTED_TEST'\n### END HIDDEN TESTS",
)
# The website gets its real files, but no lesson is run, and neither Sphinx nor JupyterLite renders them.
WITHOUT_RENDERING = """
import shutil
cli.environment.add("site")
from labsupport.instructor.site import lite, recordings
from labsupport.instructor.site.book import builder
cli.programs.bring = lambda packages: None
recordings.is_recorded = lambda *_: True
recordings._run = lambda *_: {}
builder._run_sphinx = lambda source, html, static: shutil.copytree(source, html / "sources") and ""
lite.build = lambda recorded, files, out, cache: (
    lite._write_lessons(recorded, files, out), lite.course_wheel.write(out, recorded)
)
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
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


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
    """Assert that nothing below `folder` has a secret. Return the files' names."""
    paths = [path for path in folder.rglob("*") if path.is_file()]
    files = dict(pair for path in paths for pair in unpacked(str(path.relative_to(folder)), path.read_bytes()))
    assert [name for name, data in files.items() if SECRET.search(name.encode() + data)] == []
    return list(files)


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    """Return a course without Git, with an adapted and rehearsed lesson, and with private files in every folder."""
    course = given.copy_course(tmp_path_factory.mktemp("private") / "course", "tests/")
    ours = course.with_name("ours")
    quiz = new_notebook(cells=[new_markdown_cell("# Quorums"), *map(new_code_cell, QUIZ)])
    write(ours, {"solutions/60_quorums.ipynb": nbformat.writes(quiz).encode()})
    labsupport(course, "release", "--extra ../../ours")
    write(course, NEEDED | {selection.LIST: b"docs/syllabus.md\n"})
    append(course / "solutions" / LESSON, text_cell("picture", "![Our campus](../lessons/images/our%20campus.png)"))
    append(course / "solutions" / LESSON, code_cell("adaptation", ADAPTATION))
    labsupport(course, "release", "")
    change(course / "lessons" / LESSON, "x-00-1", source="PLANTED_ANSWER = 1")
    folders = [*shipped.FOLDERS, "lessons/images", "lessons/idl", "lessons/examples", "docs/terms"]
    for folder in (*folders, "../ours/lessons", "../ours/lessons/lab_checks/l60_quorums"):
        write(course / folder, dict.fromkeys(PRIVATE, b"PLANTED_FILE = 1"))
    write(course, {"NOTICE_to_assistants.md": b"PLANTED_FILE"})
    draft = new_notebook(cells=[new_markdown_cell("PLANTED_EXAM")])
    write(course, {"solutions/draft.ipynb": nbformat.writes(draft).encode()})
    return course


def has_all(names, prefix):
    return all(any(name.endswith(prefix + needed) for name in names) for needed in NEEDED)


def run_adaptation(python, lessons):
    """Run the cell that the instructor has added, as it is in the learner's notebook."""
    cells = [cell for cell in nbformat.read(lessons / LESSON, 4).cells if cell.id == "adaptation"]
    nbformat.write(new_notebook(cells=cells), lessons / "adaptation.ipynb")
    variables = {"PYTHONPATH": str(lessons.parent), "PATH": f"{Path(python).parent}:{os.environ['PATH']}"}
    command = [python, "-c", RUN_NOTEBOOK, "adaptation.ipynb"]
    done = subprocess.run(command, cwd=lessons, env=os.environ | variables, capture_output=True, text=True)
    assert done.returncode == 0 and len(cells) == 1, done.stderr


@pytest.mark.parametrize("options", ["", "--lessons tour", "--lessons tour,60 --extra ../../ours"])
def test_an_edition_has_nothing_private(course, tmp_path, options):
    copy = shutil.copytree(course.parent, tmp_path / "copy") / "course"  # `release` replaces the rehearsed notebook.
    printed = labsupport(copy, "release", f"--for-learners {tmp_path / 'out/edition'} {options}")
    names = assert_clean(tmp_path / "out")
    assert re.search("^included your .*syllabus", printed, re.MULTILINE) and "left out docs/Untitled.ipynb" in printed
    assert has_all(names, "edition/") == (not options)
    if not options:
        run_adaptation(sys.executable, tmp_path / "out/edition/lessons")


def test_an_autograder_has_nothing_private(course, tmp_path):
    labsupport(course, "export", f"gradescope 00 --out {tmp_path / 'upload'}")
    assert has_all(assert_clean(tmp_path), "upload/course/")


@pytest.mark.skipif(not HAS_SITE, reason="building the website needs Python 3.11")
def test_the_website_and_the_browser_edition_have_nothing_private(course, tmp_path):
    printed = labsupport(course, "site", f"--out {tmp_path / 'site'} --cache {tmp_path / 'cache'} --lessons 00")
    names = assert_clean(tmp_path / "site")
    assert has_all(names, "sources/") and {"lab/images/our campus.png", "lab/data/latencies.csv"} < set(names)
    assert "left out docs/Untitled.ipynb" in printed


def contents(wheel):
    return dict(unpacked("", wheel.read_bytes()))


def test_a_package_has_nothing_private_and_its_adapted_lesson_runs(course, tmp_path):
    uv("build", "--sdist", "--wheel", "--python", sys.executable, "--out-dir", tmp_path / "dist", cwd=course)
    names = assert_clean(tmp_path / "dist")
    assert has_all(names, ".whl/labsupport/course_files/")
    [wheel] = tmp_path.glob("dist/*.whl")
    installation = install(tmp_path, "venv", wheel)
    installation.run("labsupport", "init", "mine", cwd=tmp_path)
    run_adaptation(installation.path / "bin/python", tmp_path / "mine/lessons")

    # The source archive gives the same wheel, even after somebody has worked in it.
    [archive] = tmp_path.glob("dist/*.tar.gz")
    files = {name.split("/", 2)[2]: data for name, data in unpacked(archive.name, archive.read_bytes()) if "/" in name}
    write(tmp_path / "source", files | {"lessons/marks.csv": b"PLANTED_FILE"})
    change(tmp_path / "source/lessons" / LESSON, "x-00-1", source="PLANTED_ANSWER = 1")
    uv("build", "--wheel", "--python", sys.executable, "--out-dir", tmp_path / "again", cwd=tmp_path / "source")
    assert contents(tmp_path / "again" / wheel.name) == contents(wheel)


def test_a_package_built_from_an_edition_has_the_editions_files_and_no_later_submission(course, tmp_path):
    course = shutil.copytree(course.parent, tmp_path / "copy") / "course"
    ours = course.with_name("ours")
    write(ours, {"lessons/data/our [1] shop.sqlite": b"Git ignores this file.", "lessons/how.txt": b"BEGIN SOLUTION"})
    folder = tmp_path / "edition"
    options = f"--lessons 00,60 --extra {ours} --include lessons/how.txt {ours / 'lessons/data'}"
    labsupport(course, "release", f"--for-learners {folder} {options}")
    released = {path.relative_to(folder).as_posix() for path in folder.rglob("*") if path.is_file()}
    write(folder, {"lessons/data/essay.txt": b"PLANTED_ANSWER"})
    change(folder / "lessons" / LESSON, "x-00-1", source="PLANTED_ANSWER = 1")
    append(folder / "lessons/primer.ipynb", code_cell("mine", "PLANTED_ANSWER = 1"))
    uv("build", "--python", sys.executable, "--out-dir", tmp_path / "dist", cwd=folder)
    names = {
        name.partition(".whl/")[2].replace("labsupport/course_files/", "") for name in assert_clean(tmp_path / "dist")
    }
    expected = {name for name in released if name.startswith(("lessons/", "docs/", "labsupport/"))}
    assert {"lessons/60_quorums.ipynb", "lessons/data/our [1] shop.sqlite", "lessons/how.txt"} < expected
    assert expected - names == {"labsupport/environment/jupyter/jupyter_labsupport.py"}  # It moves to the top level.
