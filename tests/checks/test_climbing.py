"""A learner climbs from an exercise's starter to its reference by small edits, and each edit earns more."""

from __future__ import annotations

import json
import statistics

import pytest

from labsupport.node.verdict import Outcome
from labsupport.view.cards import VerdictCard
from tests import judging
from tests.checks.own_exercises import once_known
from tests.checks.test_answers import verdict_on
from tests.climbing import EXERCISES, STEPS, WALKED, answer_with, sizes, steps

IN_SECOND_TIER = ("00.2", "01.3", "02.1", "04.2", "07.1", "12.1")

judge = judging.judge


def each(exercises):
    def marks(name):
        return [pytest.mark.xdist_group(name), pytest.mark.second if name in IN_SECOND_TIER else pytest.mark.long]

    return pytest.mark.parametrize("exercise", [pytest.param(one, id=one.id, marks=marks(one.id)) for one in exercises])


def verdict_with(source, exercise, judge):
    return once_known(lambda: judge.verdict(exercise, answer_with(exercise, source), seed=1))


@each(WALKED)
def test_each_step_passes_exactly_one_more_stage_and_earns_more(exercise, judge):
    verdicts = [verdict_with(source, exercise, judge) for source in steps(exercise)]
    for number, verdict in enumerate(verdicts):
        assert verdict.stages_done == number, VerdictCard(verdict).text()
        assert not judging.demands_too_early(verdict, exercise), VerdictCard(verdict).text()
        assert "First fix" not in verdict.summary
    between = [Outcome.FAIL] * (len(exercise.stages) - 1)
    assert [verdict.outcome for verdict in verdicts] == [Outcome.NOT_STARTED, *between, Outcome.PASS]
    credits = [verdict.credit for verdict in verdicts]
    assert credits == sorted({0, *credits, 1})


@each(EXERCISES)
def test_a_starter_earns_nothing_without_its_raise_statements(exercise, judge):
    verdict = verdict_with(steps(exercise)[0].replace("raise NotImplementedError", "str"), exercise, judge)
    assert (verdict.outcome, verdict.credit) == (Outcome.FAIL, 0), VerdictCard(verdict).text()


@each(one for one in WALKED if one.needs_servers)
def test_missing_hardening_costs_less_than_the_central_mistake(exercise, judge):
    def credit(name):
        verdict = verdict_on(judging.TESTS / "wrong_answers" / exercise.id / f"{name}.py", judge)
        assert verdict.outcome is Outcome.FAIL, VerdictCard(verdict).text()
        return verdict.credit

    named = json.loads((STEPS / exercise.id / "credit.json").read_bytes())
    assert len(named["hardening"]) >= sum(plan.kind == "hardening" for plan in exercise.stages.values())
    central = credit(named["central"])
    for name in named["hardening"]:
        assert credit(name) >= 0.75 > central, name


def test_the_median_step_has_at_most_six_lines():
    assert statistics.median(size for exercise in WALKED for size in sizes(exercise)) <= 6
