"""The grader's Python, kernel and memory limit never cost a correct answer its points without notice."""

import argparse
import ast
import json
import re
import subprocess
import sys
import types
import zipfile

import pytest

from labsupport.environment import ROOT
from labsupport.errors import LabError
from labsupport.instructor.grading import gradescope
from labsupport.instructor.grading.execution.pool import Pool
from labsupport.instructor.grading.sandbox import sandbox
from labsupport.instructor.grading.sandbox.limits import ResourceLimits
from labsupport.lessons import catalogue
from labsupport.submissions import python_versions
from tests.grading.test_layouts import in_folder, node, notebook, parsed, write

ECHOER = catalogue.solution_of(catalogue.find("00.1"))
# This runs a command of the course under a seccomp filter that makes pidfd_open fail with ENOSYS.
WITHOUT_PIDFD = """
import ctypes, errno, os, struct, sys
from labsupport.cli import main
from labsupport.processes import linux, platforms
LOAD, JUMP_IF_EQUAL, RETURN, ERRNO, ALLOW = 0x20, 0x15, 0x06, 0x50000, 0x7FFF0000
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, MODE_FILTER = 22, 38, 2
code = struct.pack(
    "HBBI" * 4,
    *(LOAD, 0, 0, 0),
    *(JUMP_IF_EQUAL, 0, 1, linux.SYS_PIDFD_OPEN),
    *(RETURN, 0, 0, ERRNO | errno.ENOSYS),
    *(RETURN, 0, 0, ALLOW),
)
program = ctypes.create_string_buffer(code)
linux.libc_call("prctl", PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
linux.libc_call("prctl", PR_SET_SECCOMP, MODE_FILTER, struct.pack("HP", 4, ctypes.addressof(program)), 0, 0)
assert platforms.open_pidfd(os.getpid()) is None
sys.exit(main(sys.argv[1:]))
"""
ALLOCATE = 'import json; json.table = getattr(json, "table", None) or b"x" * {}_000_000'
FORKS = 'import os, time; os.fork(); os.fork(); table = b"x" * 450_000_000; time.sleep(60)'


def starting_with(statement, python=None):
    return notebook("00", answer=f"{ECHOER}\n    def on_start(self, ctx):\n        {statement}\n", python=python)


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    """Grade one class on a kernel without pidfd_open, and return the results folder."""
    if weak := sandbox.weaknesses():
        pytest.skip(weak[0])
    folder = tmp_path_factory.mktemp("environment")
    files = {
        "large_101_1001_work.ipynb": starting_with(ALLOCATE.format(450)),
        "huge_102_1002_work.ipynb": starting_with(ALLOCATE.format(900)),
        "forks_103_1003_work.ipynb": notebook("00", answer=f"{FORKS}\n{ECHOER}"),
        "library_104_1004_work.ipynb": starting_with("import itertools; itertools.added_later", python="3.99.0"),
        "typo_105_1005_work.ipynb": starting_with("self.typo", python="3.99.0"),
        "syscall_106_1006_work.ipynb": starting_with(
            "from labsupport.processes import linux; linux.libc_call('syscall', linux.SYS_PIDFD_OPEN, 1, 0)"
        ),
        "missing_110_1010_work.ipynb": starting_with("import not_installed_here"),
        "quoted_111_1011_work.ipynb": starting_with("raise ValueError('ImportError: Permission denied')"),
        "generator_112_1012_work.ipynb": notebook("00", answer=f"{ECHOER}\n    numbers = (n for n in range(3))\n"),
        "alias_107_1007_node.py": node("type Term = int"),
        "broken_108_1008_node.py": node("def oops(:"),
        "annotation_109_1009_node.py": "class RaftNode:\n    def copy(self) -> RaftNode: ...",
    }
    write(folder / "in", files)
    options = ["--out", folder / "out", "--only", "00.1", "--only", "17.1", "--jobs", "1", "--seed", "1"]
    command = [sys.executable, "-c", WITHOUT_PIDFD, "grade", folder / "in", *options]
    done = subprocess.run(command, cwd=ROOT, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    assert done.returncode == 1 and "Traceback" not in done.stderr, done.stdout + done.stderr
    return folder / "out"


def mark(results, name, exercise="00.1"):
    learners = json.loads((results / "grades.json").read_text("utf-8"))["learners"]
    [lessons] = [learner["lessons"] for learner in learners if learner["learner"] == name]
    return next(one for lesson in lessons for one in lesson["exercises"] if one["id"] == exercise)


def test_an_answer_within_the_documented_memory_limit_passes_without_pidfd_open(results):
    row = re.search(r"^\| Memory.*", (ROOT / "docs/formats.md").read_text("utf-8"), re.MULTILINE)[0]
    assert re.findall(r"([\d,]+) MB", row) == [f"{ResourceLimits.memory_mb:,}", f"{ResourceLimits.total_mb:,}"]
    assert mark(results, "large")["verdict"] == "pass"


@pytest.mark.parametrize("name", ["huge", "forks"])
def test_a_verdict_names_the_memory_limit(results, name):
    assert "memory limit of 768 MB" in mark(results, name)["message"]
    assert "a limit that only the grader has" in mark(results, name)["review"]


def test_a_failure_that_the_environment_may_have_caused_is_reviewed(results):
    assert re.search(rf"3\.99.* {python_versions.GRADER}", mark(results, "library")["review"])
    assert "system call" in mark(results, "syscall")["review"]
    assert "not_installed_here" in mark(results, "missing")["review"]
    assert "cannot copy" in mark(results, "generator")["review"]
    assert ("review" in mark(results, "alias", "17.1")) == (sys.version_info < (3, 12))
    assert ("review" in mark(results, "annotation", "17.1")) == (sys.version_info < (3, 14))


def test_a_mistake_in_every_version_is_final(results):
    for one in (mark(results, "typo"), mark(results, "quoted"), mark(results, "broken", "17.1")):
        assert (one["verdict"], one.get("review")) == ("fail", None)


@pytest.mark.parametrize("stage", ["reading", "judging"])
def test_autograde_writes_no_score_if_the_grading_processes_crash(stage, tmp_path, monkeypatch):
    execute = Pool._execute

    def crash(pool, order):
        return None if stage == "reading" or order.exercises else execute(pool, order)

    monkeypatch.setattr(Pool, "_execute", crash)
    write(tmp_path / "submission", {"work.ipynb": notebook("00", answer=ECHOER)})
    with pytest.raises(LabError, match="no mark was recorded"):
        gradescope.autograde(argparse.Namespace(lesson="00", prove=False, root=tmp_path, seed=1))
    assert not list((tmp_path / "results").iterdir())


def test_canvas_feedback_on_a_python_file_is_comments(results):
    [path] = results.glob("feedback_*17*.zip")
    with zipfile.ZipFile(path) as archive:
        text = archive.read("broken_108_1008_feedback.py").decode()
    assert "SyntaxError" in text
    assert ast.parse(text).body == []


@pytest.mark.parametrize(
    ("minor", "source"),
    [
        (11, "try: pass\nexcept* OSError: pass"),
        (12, 'f"{", ".join("ab")}"'),
        (12, "f'{\"\\n\".join([])}'"),
        (12, "f'{\n1}'"),
        (12, "type Term = int"),
        (12, "def first[T](items: list[T]): pass"),
        (13, "class Box[T = int]: pass"),
        (14, "try: pass\nexcept OSError, KeyError: pass"),
        (14, "t'{1}'"),
        (15, "lazy import json"),
        (15, "{**row for row in []}"),
        (0, "def oops(:"),
        (0, "print(f'{VALUE}'"),
    ],
)
def test_newer_syntax_is_noticed_in_any_cell_that_an_answer_needs(minor, source):
    for python in ("3.15.0", None, python_versions.GRADER):
        text = notebook("00", f"VALUE = 1\n{source}", answer=node("", "Echoer"), python=python)
        [work], _ = parsed(in_folder({"work.ipynb": text}))
        assert bool(work.exercises[0].mismatch) == (sys.version_info.minor < minor and python != python_versions.GRADER)
        assert not work.exercises[1].mismatch


@pytest.mark.parametrize(
    ("grader", "learner", "caught", "is_doubted"),
    [
        (10, "3.12", "TimeoutError", True),
        (10, "", "(KeyError, TimeoutError)", True),
        (10, "3.12", "KeyError", False),
        (10, "3.12", "redis.TimeoutError", False),
        (10, "3.10", "TimeoutError", False),
        (11, "3.12", "TimeoutError", False),
    ],
)
def test_a_timeout_that_only_python_3_10_fails_to_catch_is_reviewed(grader, learner, caught, is_doubted, monkeypatch):
    monkeypatch.setattr(python_versions, "sys", types.SimpleNamespace(version_info=types.SimpleNamespace(minor=grader)))
    monkeypatch.setattr(python_versions, "GRADER", f"3.{grader}")
    error = "nats.errors.TimeoutError: nats: timeout"
    assert bool(python_versions.doubt(error, [error], f"except {caught}:", learner)) == is_doubted
