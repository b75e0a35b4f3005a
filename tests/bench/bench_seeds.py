"""Check that the reference solutions pass on many seeds, judged as the grader does.

A class is graded on one seed, so a seed on which a correct answer fails affects every learner. ``bench seeds/13.2``
takes one exercise, and ``bench seeds/13`` one lesson. Each row names the seeds that did not pass.
"""

from __future__ import annotations

import functools
from collections.abc import Iterator

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from tests.bench.bench_answers import solutions
from tests.support.judging import Judge, side_by_side

SIMULATED_SEEDS = 200
OTHER_SEEDS = 10
QUICK_DIVISOR = 10  # A quick run takes a tenth of the seeds.


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield, for each exercise, on how many seeds its reference solution passes."""
    with side_by_side() as judge_all:
        for exercise, given, solution in solutions():
            if not exercise.id.startswith(part):
                continue
            count = (SIMULATED_SEEDS if exercise.replay else OTHER_SEEDS) // (QUICK_DIVISOR if quick else 1)
            seeds = range(1, count + 1)
            outcomes = judge_all(functools.partial(outcome, exercise, given + solution), seeds)
            failures = [
                f"seed {seed}: {result}" for seed, result in zip(seeds, outcomes, strict=True) if result != "pass"
            ]
            yield {
                "case": "; ".join([exercise.id, *failures]),
                "value": outcomes.count("pass"),
                "unit": "passed",
                "baseline": "seeds",
                "baseline_value": count,
                "goal": "ratio = 1",
                "holds": not failures,
            }


def outcome(exercise: Exercise, source: str, judge: Judge, seed: int) -> str:
    answer = Answer(exercise.takes, "source", source.encode(), "solution.py")
    return judge.verdict(exercise, answer, seed, full=True).outcome.value
