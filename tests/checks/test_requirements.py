"""Every test case cites a requirement, and every requirement has a stored wrong answer that breaks it.

test_answers.py shows that the verdict on each of these answers cites its requirement.
"""

from __future__ import annotations

import threading

import pytest

from labsupport.checks.run import Run, _broken_requirement, case_requirements
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from tests.support.judging import answer_files, demands_too_early, witnesses

EXERCISES = [exercise for lesson in catalogue.lessons() for exercise in lesson.exercises]
pytestmark = pytest.mark.parametrize("exercise", EXERCISES, ids=lambda exercise: exercise.id)


def test_every_case_cites_a_requirement(exercise):
    listed = set(map(str, exercise.requirements))
    assert [title for title, cited in case_requirements(exercise).items() if exercise.cite(cited) not in listed] == []


def test_an_exception_in_any_case_cites_a_sentence_that_the_learner_has_reached(exercise):
    staircase = exercise._staircase
    cases = case_requirements(exercise)
    early = []
    for title in cases:
        run = Run(exercise, 1, threading.Event(), lend=None)
        assert title in run.each(cases)  # This passes the earlier cases, and leaves this one running.
        stages = staircase.results(run.results(Outcome.FAIL), Outcome.FAIL)
        verdict = Verdict(exercise.id, Outcome.FAIL, "", requirement=_broken_requirement(run, {}), stages=stages)
        assert verdict.requirement in map(str, exercise.requirements), title
        early += [title] * demands_too_early(verdict, exercise)
    assert early == []


def test_every_requirement_has_a_wrong_answer(exercise):
    answers = witnesses(exercise.id)
    advice = f"list each number under [requirements] in tests/exercises/{exercise.id}/expected.toml"
    assert list(answers) == sorted({one.number for one in exercise.requirements}), advice
    assert set(answers.values()) <= {path for path in answer_files(exercise.id) if path.parent.name == "wrong"}
