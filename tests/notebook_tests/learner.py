"""Save answers in a course's folder, and run the README's pytest command there, as a learner would."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import yaml

from labsupport.documents import edition_files
from tests.lessons.edited_solution import full_source
from tests.support.given import ROOT
from tests.support.manual import PROGRAM, commands
from tests.workspace.editions import edit, sources

[README_COMMAND] = [words for words in commands(ROOT / "README.md") if words[:4] == [*PROGRAM, "pytest"]]
TOUR_TASKS = [f"T.{number}" for number in range(1, 8)]
NATS = "lessons/04_nats.ipynb"
RIGHT_WRONG_AND_NONE = {"04.1": "FAILED", "04.2": "PASSED", "04.3": "SKIPPED"}


def save_right_wrong_and_no_answer(course: Path) -> None:
    wrong = full_source(ROOT / "tests/exercises/04.1/wrong/no_wildcard.py")
    edit(course / NATS, **{"x-04-1": wrong, "x-04-2": sources(ROOT / "solutions/04_nats.ipynb")["x-04-2"]})


def run(course: Path, *arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
    """Run the suite's Python in a copy of the course, which therefore installs nothing."""
    variables = os.environ | {"PYTHONPATH": str(course), "PYTEST_ADDOPTS": "-v", "COLUMNS": "200"} | variables
    return subprocess.run([sys.executable, *arguments], cwd=course, env=variables, capture_output=True, text=True)


def workflow_step(course: Path) -> tuple[list[str], dict[str, str]]:
    """Return the command with which the learners' workflow checks the answers, and its variables."""
    workflow = yaml.safe_load((course / edition_files.WORKFLOW).read_text("utf-8"))
    [job] = workflow["jobs"].values()
    [step] = [step for step in job["steps"] if "run" in step and "if" not in step]
    return shlex.split(step["run"]), workflow["env"] | step["env"]


def outcomes(printed: str) -> dict[str, str]:
    """Return the outcome of each exercise in the output of `pytest -v`, which must have only one for each."""
    found = re.findall(r"::test_exercise\[(?:tour-)?([T\d.]+)\] (?:<- \S+ )?([A-Z]+)", printed)
    assert len(found) == len(dict(found)), printed
    return dict(found)
