"""Every test case cites a requirement, and every requirement has a stored wrong answer that breaks it.

test_answers.py shows that the verdict on each of these answers cites its requirement.
"""

from __future__ import annotations

import pytest

from labsupport.checks.run import case_requirements
from labsupport.lessons import catalogue
from tests.judging import TESTS, answer_files, witnesses

EXERCISES = [exercise for lesson in catalogue.lessons() for exercise in lesson.exercises]
pytestmark = pytest.mark.parametrize("exercise", EXERCISES, ids=lambda exercise: exercise.id)


def test_every_case_cites_a_requirement(exercise):
    listed = set(map(str, exercise.requirements))
    assert [title for title, cited in case_requirements(exercise).items() if exercise.cite(cited) not in listed] == []


def test_every_requirement_has_a_wrong_answer(exercise):
    answers = witnesses(exercise.id)
    assert list(answers) == sorted({one.number for one in exercise.requirements})
    assert set(answers.values()) <= {
        path for path in answer_files(exercise.id) if TESTS / "wrong_answers" in path.parents
    }
