"""Every test case cites a numbered requirement, and every such requirement has a stored wrong answer that breaks it.

test_answers.py shows that the verdict on each of these answers cites its requirement.
"""

from __future__ import annotations

import functools
import json
import re

import pytest

from labsupport.checks.run import case_requirements
from labsupport.lessons import catalogue
from tests.judging import TESTS, answer_files, witnesses

EXERCISES = [exercise for lesson in catalogue.lessons() for exercise in lesson.exercises]
pytestmark = pytest.mark.parametrize("exercise", EXERCISES, ids=lambda exercise: exercise.id)


@functools.cache
def texts_of(lesson_number: str) -> list[str]:
    cells = json.loads(catalogue.solved_notebook(catalogue.lesson(lesson_number)).read_bytes())["cells"]
    return ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "markdown"]


def checked_numbers(exercise) -> list[int]:
    """Return the numbers of the statement's requirements, except those that it declares to be not checked."""
    texts = texts_of(exercise.id[:2])
    (statement,) = [text for text in texts if f'hint("{exercise.id}")' in text and "**Requirements.**" in text]
    requirements = statement.partition("**Requirements.**")[2].partition("**Production cases")[0]
    items = re.findall(r"^(\d+)\. (.*(?:\n +.*)*)", requirements, re.MULTILINE)
    return sorted({int(number) for number, text in items if "This is not checked." not in " ".join(text.split())})


def test_the_exercise_lists_the_requirements_of_its_statement(exercise):
    assert sorted({one.number for one in exercise.requirements}) == checked_numbers(exercise)


def test_every_case_cites_a_requirement(exercise):
    listed = set(map(str, exercise.requirements))
    assert [title for title, cited in case_requirements(exercise).items() if exercise.cite(cited) not in listed] == []


def test_every_requirement_has_a_wrong_answer(exercise):
    answers = witnesses(exercise.id)
    assert list(answers) == checked_numbers(exercise)
    assert set(answers.values()) <= {
        path for path in answer_files(exercise.id) if TESTS / "wrong_answers" in path.parents
    }
