"""Run mutation testing on the checks: change each reference solution in one place at a time, and judge the result.

A mutant that passes either reveals a gap in the check or still meets the exercise's requirements. Mutants of the second
kind are listed, each with a reason, in `equivalent_mutants.txt`. ``bench checks/12.1`` selects one exercise, and
``--quick`` judges a sample of each exercise's mutants.
"""

from __future__ import annotations

import functools
import random
import sys
from collections.abc import Iterator
from pathlib import Path

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.node.verdict import Outcome
from tests.bench.bench_answers import solutions
from tests.bench.mutants import Mutant, mutants
from tests.support.judging import Judge, side_by_side

EQUIVALENT = Path(__file__).with_name("equivalent_mutants.txt")  # EXERCISE: BEFORE  =>  AFTER  # REASON
SAMPLE = 8
GOAL = 0.95


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield, for each exercise, how many mutants its check rejects. Print the survivors to standard error."""
    with side_by_side() as judge_all:
        for exercise, given, solution in solutions():
            if not exercise.id.startswith(part):
                continue
            candidates = list(mutants(solution, given))
            if quick:
                candidates = random.Random(exercise.id).sample(candidates, min(SAMPLE, len(candidates)))
            results = [
                result for result in judge_all(functools.partial(caught, exercise), candidates) if result is not None
            ]
            yield {
                "case": exercise.id,
                "value": sum(results),
                "unit": "caught",
                "baseline": "mutants",
                "baseline_value": len(results),
                "goal": f"ratio >= {GOAL}",
                "holds": sum(results) >= GOAL * len(results),
            }


def caught(exercise: Exercise, judge: Judge, mutant: Mutant) -> bool | None:
    """Return whether the check rejects `mutant`, or None if it passes and is listed as equivalent.

    A listed mutant is still judged, because the same change can occur at another place where it is not equivalent.
    """
    answer = Answer(exercise.takes, "source", mutant.source.encode(), "mutant.py")
    verdict = judge.verdict(exercise, answer, seed=1)
    if verdict.outcome is Outcome.PASS and f"{exercise.id}: {mutant}  # " in EQUIVALENT.read_text("utf-8"):
        return None
    if verdict.outcome in (Outcome.PASS, Outcome.UNKNOWN):
        print(f"    {verdict.outcome.value}: {exercise.id}: {mutant}", file=sys.stderr, flush=True)
    return verdict.outcome not in (Outcome.PASS, Outcome.UNKNOWN)
