"""Write an instructor's notebooks and learners' submissions. All cells and answers are model-written."""

import json
import re
import subprocess
import sys

import nbformat

from labsupport.environment import ROOT
from tests.support.consent import consenting

PAGE = (ROOT / "docs" / "writing-an-exercise.md").read_text("utf-8").partition("\n## Full checks\n")[0]
MAJORITY, MAJORITY_TESTS, REDIS, ACQUIRE, ACQUIRE_TESTS = re.findall(r"```python\n(.*?)\n```", PAGE, re.S)
NAME = "60_quiz.ipynb"


def code(source, *tags, **nbgrader):
    metadata = {"tags": list(tags)} | ({"nbgrader": nbgrader} if nbgrader else {})
    return nbformat.v4.new_code_cell(source, metadata=metadata)


def text(source, *tags):
    return nbformat.v4.new_markdown_cell(source, metadata={"tags": list(tags)})


def solution(source):
    return f"### BEGIN SOLUTION\n{source}\n### END SOLUTION"


def hidden(source):
    return f"### BEGIN HIDDEN TESTS\n{source}\n### END HIDDEN TESTS"


def save(path, cells):
    """Write a notebook. A string stands for a code cell without metadata."""
    path.parent.mkdir(parents=True, exist_ok=True)
    cells = [code(cell) if isinstance(cell, str) else cell for cell in cells]
    path.write_text(json.dumps({"cells": cells, "metadata": {}, "nbformat": 4, "nbformat_minor": 5}))


def answered(path, answers):
    """Return the cells of a learners' notebook, with new sources by a question's or a cell's ID."""
    cells = nbformat.read(path, 4).cells
    for key, source in answers.items():
        [cell] = [cell for cell in cells if key in (cell.id, *cell.metadata.get("tags", ()))]
        cell.source = source
    return cells


def labsupport(*words, cwd=ROOT, status=0):
    command = [sys.executable, "-m", "labsupport", *consenting(words)]
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stderr if status == 2 else done.stdout


def grade(folder, course, status=0):
    """Grade `folder`/class, and return each learner's results by question."""
    report = labsupport(
        "grade", folder / "class", "--out", folder / "out", "--extra", course, "--json", "--jobs", 1, status=status
    )
    return {
        learner["learner"]: {one["id"]: one for paper in learner["lessons"] for one in paper["exercises"]}
        for learner in json.loads(report)["learners"]
    }
