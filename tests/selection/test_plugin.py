"""The tiers and their parts select what they promise, in a real run of pytest."""

import subprocess
import sys

import pytest

from tests.judging import answer_files, exercises_of
from tests.selection.sources import ROOT

STORED = "tests/checks/test_answers.py::test_a_stored_answer_gets_its_expected_verdict"


def collected(*options, path=STORED):
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", path, *options]
    printed = subprocess.check_output(command, cwd=ROOT, text=True)
    return [line.partition("[")[2] for line in printed.splitlines() if "::" in line]


@pytest.mark.long
def test_the_parts_of_the_whole_suite_judge_every_stored_answer_exactly_once():
    first = collected("--all", "--part", "1/2")
    second = collected("--all", "--part", "2/2")
    stored = [f"{exercise.id}-{path.stem}]" for path in answer_files() for exercise in exercises_of(path)]
    assert first and second
    assert sorted(first + second) == sorted(stored)


def test_a_fixture_that_all_tests_use_does_not_put_them_on_one_worker():
    assert collected("--all", "--part", "1/2", path="tests/test_files.py")
    assert collected("--all", "--part", "2/2", path="tests/test_files.py")
