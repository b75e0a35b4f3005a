"""A course of two lessons with a written question each, and versions of its notebooks. All are model-written."""

import datetime
import json
from typing import NamedTuple

from tests.questions.authoring import answered, code, labsupport, save, solution, text

LESSONS = ("60", "61")
POLICY = """time_zone = "UTC"
late_percent_per_day = 10
[assignments.hw]
exercises = ["60", "61"]
due = "2020-01-10 12:00"
"""
# The grader of `downloads.run` fails an answer that contains WRONG_ANSWER, and so do the question's tests.
CODE = {
    "right": "def majority(n):\n    return n // 2 + 1",
    "right too": "def majority(n):\n    return (n + 2) // 2",
    "wrong": "def majority(n):\n    return n // 2  # WRONG_ANSWER",
    "wrong too": "def majority(n):\n    return (n + 1) // 2  # WRONG_ANSWER",
}
THIN = "Odd is nicer."
FULL = "A fourth node raises the majority, and adds no tolerance."
SCRATCH = "print([(n - 1) // 2 for n in (3, 4, 5)])"


def release(course):
    """Write and release the course. Question 1 of each lesson has 2 points, and the written question 2 has 3."""
    for lesson in LESSONS:
        cells = [
            text(f"# Quorums, part {lesson}"),
            text("## Majority\n\nWrite `majority(n)`."),
            code("def majority(n):\n" + "\n".join(f"    {line}" for line in solution("return n // 2 + 1").split("\n"))),
            code("assert majority(3) == 2\nassert majority(4) == 3", "points-2"),
            text("## Why odd?\n\nExplain why clusters have an odd size."),
            text(solution("An even node adds no tolerance."), "points-3"),
        ]
        for name, cell in zip(("title", "task", "code", "tests", "question", "prose"), cells, strict=True):
            cell["id"] = f"{name}-{lesson}"
        save(course / "solutions" / f"{lesson}_quorums.ipynb", cells)
    labsupport("release", "--extra", course)


class Version(NamedTuple):
    """One submitted notebook. `day` is a day of January 2020, and the 10th is the last one without a penalty."""

    learner: str
    day: int
    code: str = "right"
    prose: str = ""
    has_scratch: bool = False
    lesson: str = "60"
    number: int = 0

    @property
    def name(self):
        time = datetime.datetime(2020, 1, self.day, 9, self.number)
        return f"Lab_{self.learner}_attempt_{time:%Y-%m-%d-%H-%M-%S}_{self.lesson}_quorums.ipynb"

    def data(self, course):
        """Return the file. Two versions differ in their metadata, as a notebook does that was saved again."""
        sources = {f"code-{self.lesson}": CODE[self.code]} | (
            {f"prose-{self.lesson}": self.prose} if self.prose else {}
        )
        cells = answered(course / "lessons" / f"{self.lesson}_quorums.ipynb", sources)
        if self.has_scratch:
            cells.append(code(SCRATCH) | {"id": "scratch"})
        return json.dumps(
            {"cells": cells, "metadata": {"saved": self.name}, "nbformat": 4, "nbformat_minor": 5}
        ).encode()
