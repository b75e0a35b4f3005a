"""The tiers and their parts select what they promise, in a real run of pytest."""

import os
import subprocess
import sys

import pytest

from tests.selection import first_tier
from tests.selection.sources import ROOT
from tests.support.judging import answer_files, exercises_of

STORED = "tests/checks/test_answers.py::test_a_stored_answer_gets_its_expected_verdict"
WITH_A_STAND_IN_JUDGE = """
from unittest import mock
import pytest
from tests.support import judging

judging.Judge = mock.MagicMock()
judge = judging.judge
def starts_and_stops():
    return judging.Judge.call_count, judging.Judge.return_value.__enter__.return_value.__exit__.call_count
"""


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


@pytest.mark.parametrize(("options", "listed"), [([], first_tier.WHOLE), (["--quick"], first_tier.QUICK)])
def test_every_listed_line_selects_a_test_and_only_quick_has_the_house_rules(options, listed):
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", "-n", "0", *options]
    printed = subprocess.check_output(command, cwd=ROOT, text=True)
    assert [prefix for prefix in listed if f"\ntests/{prefix}" not in f"\n{printed}"] == []
    assert ("test_a_tool_has_nothing_to_say" in printed) is bool(options)


def test_a_judge_passes_from_file_to_file_and_stops_even_if_its_last_test_is_skipped(tmp_path):
    files = [
        "def test_a(judge): pass\ndef test_b(): pass\ndef test_c(judge): assert starts_and_stops() == (1, 0)",
        "def test_a(judge): assert starts_and_stops() == (1, 0)",
        "@pytest.mark.skip\ndef test_a(judge): pass",
        "def test_a(): assert starts_and_stops() == (1, 1)",
        "def test_a(judge): assert starts_and_stops() == (2, 1)",
        "def test_a(): assert starts_and_stops() == (2, 2)",
    ]
    (tmp_path / "stand_in.py").write_text(WITH_A_STAND_IN_JUDGE)
    for number, code in enumerate(files):
        (tmp_path / f"test_{number}.py").write_text(f"from stand_in import *\n{code}")
    variables = os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run([sys.executable, "-m", "pytest"], cwd=tmp_path, env=variables, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
