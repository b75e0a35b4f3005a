"""A learner climbs from an exercise's starter to its reference, each stage earns more, and credit needs the idea."""

from __future__ import annotations

import pytest

from labsupport.node.verdict import Outcome
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.checks.test_answers import CREDITS, verdict_on
from tests.support import judging
from tests.support.climbing import (
    EXERCISES,
    STAGED,
    WALKED,
    answer_with,
    central_mistakes,
    named_mistakes,
    steps,
    wrong_answer,
)

IN_SECOND_TIER = ("00.2", "01.3", "02.1", "04.2", "07.1", "12.1")
CHEAP = (*IN_SECOND_TIER, *(one.id for one in WALKED if not one.needs_servers))
HARD_CODED = "unnamed-hard_codes_the_example"

judge = judging.judge


def each(exercises, in_second_tier=IN_SECOND_TIER):
    def marks(name):
        return [pytest.mark.xdist_group(name), *([] if name in in_second_tier else [pytest.mark.long])]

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
        if verdict.failed_case:
            judging.assert_names_fault_and_sentence(verdict, exercise)
    between = [Outcome.FAIL] * (len(exercise.stages) - 1)
    assert [verdict.outcome for verdict in verdicts] == [Outcome.NOT_STARTED, *between, Outcome.PASS]
    credits = [verdict.credit for verdict in verdicts]
    assert credits == sorted({0, *credits, 1})


@each(EXERCISES)
def test_a_starter_earns_nothing_without_its_raise_statements(exercise, judge):
    verdict = verdict_with(steps(exercise)[0].replace("raise NotImplementedError", "str"), exercise, judge)
    assert (verdict.outcome, verdict.credit) == (Outcome.FAIL, 0), VerdictCard(verdict).text()


def credit_of(path, judge):
    if path not in CREDITS:
        verdict = verdict_on(path, judge)
        assert judging.is_right(verdict, judging.misconception(path)), VerdictCard(verdict).text()
        CREDITS[path] = verdict.credit
    return round(CREDITS[path], 6)


def test_each_staged_exercise_names_its_central_mistake():
    assert [path for one in STAGED for path in central_mistakes(one) if not path.is_file()] == []


@each(STAGED, in_second_tier=CHEAP)
def test_the_central_mistake_earns_at_most_half(exercise, judge):
    for path in central_mistakes(exercise):
        assert credit_of(path, judge) <= 0.5, path.name


@each(one for one in WALKED if one.needs_servers)
def test_missing_hardening_costs_at_most_a_quarter(exercise, judge):
    names = named_mistakes(exercise)["hardening"]
    assert len(names) >= sum(plan.kind == "hardening" for plan in exercise.stages.values())
    for name in names:
        assert credit_of(wrong_answer(exercise, name), judge) >= 0.75, name


@each((one for one in STAGED if wrong_answer(one, HARD_CODED).is_file()), in_second_tier=CHEAP)
def test_a_hard_coded_example_passes_at_most_the_first_stage(exercise, judge):
    verdict = verdict_on(wrong_answer(exercise, HARD_CODED), judge)
    assert verdict.outcome is Outcome.FAIL, VerdictCard(verdict).text()
    assert verdict.stages_done <= 1
