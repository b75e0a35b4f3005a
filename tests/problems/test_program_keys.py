"""The exercises' own checks confirm the key of every faulty program: its requirement, its diagnosis and its repair."""

import pytest

from labsupport.lessons import catalogue
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.problems.programs import PROGRAMS
from tests.support import judging
from tests.support.climbing import answer_with

IN_SECOND_TIER = ("bank",)
# These two requirements share one item of their exercise, so only the verdict's summary tells them apart.
SUMMARIES = {"Every paid order is eventually packed.": "never packed", "No order is packed twice.": "more than once"}

judge = judging.judge


def case(name, problem, label):
    tier = [] if name in IN_SECOND_TIER else [pytest.mark.long]
    return pytest.param(problem, id=label, marks=[*tier, pytest.mark.xdist_group(problem.exercise)])


def verdict_on(source, problem, judge):
    exercise = catalogue.find(problem.exercise)
    return once_known(lambda: judge.verdict(exercise, answer_with(exercise, f"{problem.unprinted}\n{source}"), seed=1))


@pytest.mark.parametrize(
    "problem", [case(name, one, f"{name}-{one.mistake.misconception}") for name in PROGRAMS for one in PROGRAMS[name]]
)
def test_the_printed_program_breaks_the_requirement_that_the_key_names(problem, judge):
    verdict = verdict_on(problem.printed, problem, judge)
    report = VerdictCard(verdict).text()
    assert judging.is_right(verdict, problem.mistake.misconception), report
    broken = problem.requirements[problem.mistake.breaks - 1]
    assert any(judging.cites(verdict, catalogue.find(problem.exercise), item) for item in broken.items), report
    assert SUMMARIES.get(broken.text, "") in verdict.summary
    assert verdict.stages_done < problem.stages


@pytest.mark.parametrize("problem", [case(name, problems[0], name) for name, problems in PROGRAMS.items()])
def test_the_repaired_program_meets_every_printed_requirement(problem, judge):
    plans = catalogue.find(problem.exercise)._staircase.plans
    printed = {item for requirement in problem.requirements for item in requirement.items}
    assert printed <= {item for plan in plans[: problem.stages] for item in plan.requirements}
    verdict = verdict_on(problem.program, problem, judge)
    assert verdict.stages_done >= problem.stages, VerdictCard(verdict).text()
