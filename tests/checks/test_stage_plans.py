"""An exercise's stages agree with its check and with the stages that were released."""

from __future__ import annotations

import json

import pytest

from labsupport.checks.run import case_requirements
from labsupport.checks.staircase import WEIGHTS
from tests.support.climbing import STAGED
from tests.support.judging import TESTS

each_staged = pytest.mark.parametrize("exercise", STAGED, ids=lambda exercise: exercise.id)
# For each released case, this has the first `stage=N` that runs it, or None. Lowering one needs a step in upgrading.md.
RELEASED = json.loads((TESTS / "releases" / "stages.json").read_bytes())


@each_staged
def test_the_stages_name_every_case_once_and_end_with_the_hardening(exercise):
    staircase = exercise._staircase
    cases = case_requirements(exercise)
    listed = [case for plan in staircase.plans for case in plan]
    assert len(set(listed)) == len(listed)
    # A case that no stage names would fall into the last stage, whatever it tests.
    assert set(listed) == set(cases)
    assert set(map(staircase.number_of, cases)) == set(range(1, len(staircase.plans) + 1))
    kinds = [plan.kind for plan in staircase.plans]
    assert kinds == sorted(kinds, key=list(WEIGHTS).index)
    assert "idea" in kinds
    assert all(plan.hint for plan in staircase.plans)


@each_staged
def test_a_case_cites_no_requirement_of_a_later_stage(exercise):
    staircase = exercise._staircase
    for case, cited in case_requirements(exercise).items():
        stated = {number for plan in staircase.plans[: staircase.number_of(case)] for number in plan.requirements}
        assert exercise.cite(cited) in {str(one) for one in exercise.requirements if one.number in stated}, case


@pytest.mark.parametrize("exercise", [one for one in STAGED if one.id in RELEASED], ids=lambda exercise: exercise.id)
def test_a_released_stage_number_runs_no_case_that_it_left_for_later(exercise):
    released = RELEASED[exercise.id]
    count = max(filter(None, released.values()))
    assert len(exercise.stages) >= count
    assert [
        case for case, number in released.items() if exercise._staircase.number_of(case) < (number or count + 1)
    ] == []
