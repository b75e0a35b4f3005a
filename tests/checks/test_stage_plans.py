"""An exercise's stages agree with its check, with its statement and with the stages that were released."""

from __future__ import annotations

import json
import re

import pytest

from labsupport.checks.run import case_requirements
from labsupport.checks.staircase import WEIGHTS
from tests.checks.test_requirements import texts_of
from tests.climbing import STAGED
from tests.judging import TESTS

each_staged = pytest.mark.parametrize("exercise", STAGED, ids=lambda exercise: exercise.id)
# For each released case, this has the first `stage=N` that ran it, or None.
RELEASED = json.loads((TESTS / "releases" / "stages.json").read_bytes())


def statement_of(exercise):
    texts = texts_of(exercise.id[:2])
    return next(text for text in texts if f'hint("{exercise.id}")' in text and "**Requirements.**" in text)


@each_staged
def test_the_stages_divide_the_cases_and_end_with_the_hardening(exercise):
    staircase = exercise._staircase
    cases = case_requirements(exercise)
    listed = [case for plan in staircase.plans for case in plan]
    assert len(set(listed)) == len(listed)
    assert set(listed) <= set(cases)
    assert set(listed) == set(cases) or not all(staircase.plans)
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


@each_staged
def test_the_statement_lists_the_requirements_under_their_stages(exercise):
    text = statement_of(exercise).partition("**Requirements.**")[2]
    assert "stage=" not in text
    _, *parts = re.split(r"^\*\*Stage (\d+: .+?)\.\*\*", text.partition("<details>")[0], flags=re.M)
    titles = [f"{number}: {title}" for number, title in enumerate(exercise.stages, 1)]
    assert parts[::2] == titles
    for group, plan in zip(parts[1::2], exercise.stages.values(), strict=True):
        lists = [list(map(int, re.findall(r"^(\d+)\. ", one, re.M))) for one in group.split("\n\n<!-- -->\n\n")]
        assert [number for numbers in lists for number in numbers] == list(plan.requirements)
        # Markdown counts on from a list's first number, so an empty comment must end the list before a jump.
        assert all(numbers == list(range(numbers[0], numbers[-1] + 1)) for numbers in lists if numbers)


@pytest.mark.parametrize("exercise", [one for one in STAGED if one.id in RELEASED], ids=lambda exercise: exercise.id)
def test_a_released_stage_number_runs_no_case_that_it_left_for_later(exercise):
    released = RELEASED[exercise.id]
    count = max(filter(None, released.values()))
    assert len(exercise.stages) >= count
    assert [
        case for case, number in released.items() if exercise._staircase.number_of(case) < (number or count + 1)
    ] == []
