"""An exercise that needs an optional extra is graded in the sandbox, and a missing extra never fails an answer."""

from __future__ import annotations

import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import run_check
from labsupport.errors import SetupError
from labsupport.instructor.grading.sandbox import sandbox
from labsupport.lessons import catalogue
from labsupport.lessons.l03_thrift.checks import thrift_calls
from labsupport.node.verdict import Outcome
from labsupport.services.install import pins
from labsupport.view.cards import VerdictCard
from tests.support.exercise_folders import FOLDERS


def answer_to(exercise: Exercise) -> Answer:
    return Answer.from_file(exercise.takes, next((FOLDERS / exercise.id / "right").glob("*.py")))


def test_an_exercise_that_needs_an_extra_is_graded_inside_the_sandbox():
    if weak := sandbox.weaknesses():
        pytest.skip(f"nothing is hidden from the answer on this machine: {weak[0]}")
    exercise = catalogue.find("03.1")
    answer = answer_to(exercise)
    with sandbox.Zygote(isolated=True) as zygote, sandbox.Sandbox(zygote) as box:
        answer.launch = box.launch
        verdict = run_check(exercise, answer, seed=1)
    assert verdict.outcome is Outcome.PASS, VerdictCard(verdict).text()


@pytest.mark.parametrize("exercise", catalogue.lesson("03").exercises, ids=lambda exercise: exercise.id)
def test_an_extra_that_cannot_be_installed_gives_an_unknown_verdict(exercise, monkeypatch):
    def refuse(*names):
        raise SetupError("thrift cannot be installed here")

    monkeypatch.setattr(pins, "_add", refuse)
    thrift_calls.definition.cache_clear()
    answer = answer_to(exercise)
    verdict = run_check(exercise, answer, seed=1)
    assert answer.children == [], "none of them can have failed for it"
    assert (verdict.outcome, verdict.summary) == (Outcome.UNKNOWN, "thrift cannot be installed here")
