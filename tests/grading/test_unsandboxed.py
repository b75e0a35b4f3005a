"""Where submitted code cannot be isolated, the grader runs none until the instructor has agreed."""

from __future__ import annotations

import io
import json
import sys

import pytest

from labsupport import cli
from labsupport.errors import LearnerError
from labsupport.instructor.grading import grade
from labsupport.instructor.grading.journal import SEED, Journal
from labsupport.instructor.grading.sandbox import confinement, sandbox
from tests.grading import downloads


class Terminal(io.StringIO):
    def isatty(self):
        return True


class Grader:
    """Runs the command on a machine without namespaces, and notes what was printed before each answer ran."""

    def __init__(self, monkeypatch, folder):
        self.monkeypatch = monkeypatch
        self.out = folder / "out"
        self.work = folder / "in"
        (self.work / "ann").mkdir(parents=True)
        (self.work / "ann" / downloads.FIRST).write_bytes(downloads.RIGHT)
        self.printed_before = []
        self.stderr = Terminal()
        grader = self

        class WatchedPool(downloads.InProcessPool):
            def run(self, orders):
                grader.printed_before += [grader.stderr.getvalue() for one in orders.values() if one.exercises]
                return super().run(orders)

        monkeypatch.setattr(grade, "Pool", WatchedPool)
        monkeypatch.setattr(downloads.reader, "PRISTINE", downloads._lessons(downloads.MODULES))
        monkeypatch.setattr(sandbox, "weaknesses", lambda: ["submitted code can read your files"])

    def __call__(self, stdin, *words, abi=0):
        self.printed_before = []
        self.stderr = Terminal()
        self.monkeypatch.setattr(confinement, "usable_abi", lambda: abi)
        self.monkeypatch.setattr(sys, "stdin", stdin)
        self.monkeypatch.setattr(sys, "stderr", self.stderr)
        arguments = cli._parser().parse_args(["grade", *map(str, words), "--out", str(self.out)])
        arguments.modules = downloads.MODULES
        grade.main(arguments)
        return [one["learner"] for one in json.loads((self.out / "grades.json").read_text())["learners"]]


@pytest.fixture
def grader(monkeypatch, tmp_path):
    return Grader(monkeypatch, tmp_path)


@pytest.mark.parametrize(
    "stdin",
    [Terminal("\n"), Terminal("n\n"), Terminal(), io.StringIO("y\n"), None],
    ids=["enter", "no", "end of input", "in a script", "closed"],
)
def test_nothing_runs_or_is_stored_unless_the_instructor_agrees(grader, stdin):
    with pytest.raises(LearnerError, match=r"(?s)no submitted code was run.*--allow-unsandboxed"):
        grader(stdin, grader.work, "--seed", 5)
    assert grader.printed_before == []
    assert Journal(grader.out).get(SEED, int) is None
    assert grader(io.StringIO()) == []


@pytest.mark.parametrize(
    ("stdin", "flags", "questions"),
    [(Terminal("y\n"), [], 1), (Terminal(), ["--allow-unsandboxed"], 0), (io.StringIO(), ["--allow-unsandboxed"], 0)],
    ids=["agreed", "allowed by the flag", "allowed in a script"],
)
def test_the_warning_comes_before_grading(grader, stdin, flags, questions):
    assert grader(stdin, grader.work, *flags) == ["ann"]
    assert "Warning: submitted code can read your files" in grader.printed_before[0]
    assert grader.stderr.getvalue().count("[y/N]") == questions


def test_a_run_that_judges_no_answer_needs_no_consent(grader):
    assert grader(io.StringIO()) == []
    grader(io.StringIO(), grader.work, "--allow-unsandboxed")
    assert grader(io.StringIO(), grader.work) == grader(Terminal(), "--accept") == ["ann"]
    assert grader.printed_before == []


@pytest.mark.parametrize("words", [["--learner", "ann"], ["--seed", "6"]])
def test_consent_holds_for_one_run(grader, words):
    grader(Terminal("y\n"), grader.work, "--seed", 5)
    with pytest.raises(LearnerError, match="no submitted code was run"):
        grader(io.StringIO(), *words)
    assert grader.printed_before == []
    assert grader(io.StringIO()) == ["ann"]


def test_with_landlock_the_limits_are_stated_without_a_question(grader):
    assert grader(Terminal(), grader.work, abi=4) == ["ann"]
    assert "Sandbox: submitted code" in grader.printed_before[0]
    assert "[y/N]" not in grader.stderr.getvalue()
