"""Lanes run concurrently in an interactive check, and the verdict is the one that running them in order would give."""

from __future__ import annotations

import threading

import pytest

from labsupport.checks import lanes
from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check, situation
from labsupport.checks.stage import Stage, starts_lane
from labsupport.node.verdict import Outcome
from tests.checks.own_exercises import own

TIMEOUT_S = 120


@pytest.fixture(autouse=True)
def enough_memory(monkeypatch):
    monkeypatch.setattr(lanes, "SPARE_MEMORY_MB", 0)


def say(given, tell, text):
    print(text)


def nothing(stage):
    pass


def verdict_on(first=nothing, second=nothing, third=nothing, setup=nothing, interactive=True, answer=None):
    """Return the verdict of a check whose second lane has the last two of three cases."""

    class TwoLanes(Stage):
        @situation("first")
        def one(self):
            first(self)

        @starts_lane(setup)
        @situation("second")
        def two(self):
            second(self)

        @situation("third")
        def three(self):
            third(self)

    exercise = own(TwoLanes.check, takes=(), misconceptions={"early": "", "late": ""})
    return run_check(exercise, answer or Answer((), "source", b""), seed=1, interactive=interactive)


def states(verdict):
    return [state for _, state in verdict.situations]


def test_lanes_overlap_and_each_has_its_own_stage():
    meeting = threading.Barrier(2, timeout=TIMEOUT_S)
    stages = {}

    def meet(name):
        return lambda stage: (stages.update({name: stage}), meeting.wait())

    verdict = verdict_on(first=meet("first"), third=meet("third"), setup=lambda stage: stages.update(setup=stage))
    assert (verdict.outcome, states(verdict)) == (Outcome.PASS, ["passed"] * 3)
    assert stages["first"] is not stages["third"] and stages["setup"] is stages["third"]


@pytest.mark.parametrize("reason", ["grading", "little memory"])
def test_lanes_that_run_in_turn_get_the_same_setup_and_inputs(monkeypatch, reason):
    def draws(interactive):
        drawn = {}

        def draw(name):
            return lambda stage: drawn.update({name: stage.run.random.random()})

        assert verdict_on(*map(draw, ["first", "second", "third", "setup"]), interactive=interactive)
        return drawn

    concurrent = draws(interactive=True)
    if reason == "little memory":
        monkeypatch.setattr(lanes, "SPARE_MEMORY_MB", 10**9)
    in_turn = draws(interactive=reason != "grading")
    assert in_turn == concurrent
    assert list(in_turn) == ["first", "setup", "second", "third"]


def test_the_first_failing_case_decides_even_if_a_later_one_fails_sooner():
    has_failed = threading.Event()

    def first(stage):
        assert has_failed.wait(TIMEOUT_S)
        stage.launch("first", say, text="from the first lane").result(TIMEOUT_S)
        stage.must(False, "early", "the first case failed")

    def second(stage):
        stage.launch("second", say, text="from the second lane").result(TIMEOUT_S)
        stage._open.callback(has_failed.set)
        stage.must(False, "late", "the second case failed")

    verdict = verdict_on(first, second)
    assert (verdict.misconception, states(verdict)) == ("early", ["failed", "not reached", "not reached"])
    assert verdict.printed == "from the first lane\n"


@pytest.mark.parametrize(
    ("step", "expected"),
    [
        ("setup", ["passed", "failed", "not reached"]),
        ("second", ["passed", "failed", "not reached"]),
        ("third", ["passed", "passed", "failed"]),
    ],
)
def test_a_failure_in_a_later_lane_is_reported_for_its_case(step, expected):
    verdict = verdict_on(**{step: lambda stage: stage.must(False, "late", "it failed")})
    assert (verdict.misconception, states(verdict)) == ("late", expected)


def test_an_error_during_the_cleanup_of_a_lane_is_not_lost():
    verdict = verdict_on(first=lambda stage: stage._open.callback(stage.run.unknown, "the cleanup failed"))
    assert (verdict.outcome, verdict.summary) == (Outcome.UNKNOWN, "the cleanup failed")


def sleep_forever(given, tell):
    threading.Event().wait()


@pytest.mark.parametrize("outcome", [Outcome.FAIL, Outcome.UNKNOWN], ids=["failure", "interrupt"])
def test_a_waiting_lane_and_its_children_end_with_the_check(outcome):
    answer = Answer((), "source", b"")
    children = []
    is_waiting = threading.Event()

    def first(stage):
        assert is_waiting.wait(TIMEOUT_S)
        stage.must(outcome is Outcome.UNKNOWN, "early", "it failed")
        answer.interrupted.set()
        stage.sleep(3600)

    def second(stage):
        children.append(stage.launch("sleeper", sleep_forever))
        is_waiting.set()
        stage.sleep(3600)

    assert verdict_on(first, second, answer=answer).outcome is outcome
    assert not children[0].running
