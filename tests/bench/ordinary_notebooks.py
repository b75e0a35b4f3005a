"""Write the notebooks of `bench nbgrader` that stand for ordinary homework, and model-written answers to them."""

from __future__ import annotations

import hashlib
import os
import subprocess
import sys
from collections.abc import Collection
from pathlib import Path
from typing import NamedTuple

import nbformat
from platformdirs import user_cache_path
from uv import find_uv_bin

from labsupport.environment import pip_settings
from tests.support.given import ROOT

NAME = "60_homework.ipynb"
PANDAS = "pandas==2.3.3"
REDIS = """import redis

from labsupport import Redis

server = Redis.shared().start()
client = redis.Redis.from_url(server.url, decode_responses=True)"""
# The cell waits for processor time instead of the clock, so that sharing a core does not make it cheaper.
COMPUTES = """import time

until = time.process_time() + 2
while time.process_time() < until:
    sum(range(1000))"""


class Homework(NamedTuple):
    """A notebook's first cell, its number of questions, and how many times as fast as nbgrader `grade` must be.

    In a weak class, every learner has three wrong answers. Otherwise every third learner has one.
    """

    given: str
    questions: int
    speedup: float
    is_weak: bool = False

    def mistakes(self, learner: int) -> set[int]:
        """Return the numbers of the questions that the learner with this number gets wrong."""
        if self.is_weak:
            return {(learner + offset) % self.questions for offset in (0, 3, 6)}
        return set() if learner % 3 else {learner % self.questions}

    def body(self, value: str) -> str:
        """Return the statement with which an answer delivers a value."""
        return f'client.set("result", {value})' if self.given == REDIS else f"return {value}"

    def tests(self, number: int) -> str:
        """Return the test cell of a question. Those on Redis have hidden tests."""
        if self.given != REDIS:
            return f"assert plus_{number}(5) == {5 + number}"
        visible, hidden = (f'plus_{number}({x})\nassert client.get("result") == "{x + number}"' for x in (5, 8))
        return f"{visible}\n### BEGIN HIDDEN TESTS\n{hidden}\n### END HIDDEN TESTS"


HOMEWORK = {
    "plain": Homework("import math", 20, speedup=2),
    "pandas": Homework("import pandas", 10, speedup=2),
    "redis": Homework(REDIS, 10, speedup=2),
    "computing": Homework(COMPUTES, 10, speedup=1),
    # Each wrong answer runs the slow cell again, so this goal only guards against a further run.
    "weak": Homework(COMPUTES, 10, speedup=0.35, is_weak=True),
}


def save_solved(homework: Homework, folder: Path) -> None:
    """Write the instructor's notebook, with nbgrader's metadata."""

    def cell(source: str, **fields: object) -> nbformat.NotebookNode:
        defaults = {"schema_version": 3, "grade": False, "solution": False, "locked": False}
        return nbformat.v4.new_code_cell(source, metadata={"nbgrader": defaults | fields})

    cells = [nbformat.v4.new_code_cell(homework.given)]
    for n in range(homework.questions):
        solution = f"def plus_{n}(x):\n    ### BEGIN SOLUTION\n    {homework.body(f'x + {n}')}\n    ### END SOLUTION"
        cells.append(cell(solution, grade_id=f"answer-{n}", solution=True))
        cells.append(cell(homework.tests(n), grade_id=f"test-{n}", grade=True, points=1))
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    folder.mkdir(parents=True)
    nbformat.write(nbformat.v4.new_notebook(cells=cells, metadata={"kernelspec": kernel}), folder / NAME)


def save_answered(homework: Homework, released: Path, folder: Path, learner: str, wrong: Collection[int]) -> None:
    """Write a learner's notebook. Each parameter is named after the learner, and each `wrong` answer is off by one."""
    notebook = nbformat.read(released / NAME, 4)
    answers = [cell for cell in notebook.cells if cell.source.startswith("def plus_")]
    for n, cell in enumerate(answers):
        cell.source = f"def plus_{n}({learner}):\n    {homework.body(f'{learner} + {n + (n in wrong)}')}"
    folder.mkdir(parents=True)
    nbformat.write(notebook, folder / NAME)


def python_with_pandas() -> Path:
    """Return a Python that has this course and pandas, and install it on first use. Both graders run answers in it."""
    key = hashlib.sha256(f"{ROOT} {sys.version} {PANDAS}".encode() + (ROOT / "requirements.txt").read_bytes())
    home = user_cache_path("labsupport") / f"bench-homework-{key.hexdigest()[:12]}"
    python = home / "bin" / "python"
    if not (home / "ready").exists():
        print(f"installing the course and {PANDAS} into {home} ...", file=sys.stderr, flush=True)
        create = ["venv", "--clear", "--python", sys.executable, str(home)]
        # The sandbox cannot write bytecode, so it would compile each module again for each learner.
        install = ["pip", "install", "--compile-bytecode", "--python", str(python), "-r", "requirements.txt", PANDAS]
        for words in (create, install):
            environment = pip_settings.for_uv() | os.environ
            subprocess.run([find_uv_bin(), "--quiet", *words], cwd=ROOT, env=environment, check=True)
        (home / "ready").touch()
    return python
