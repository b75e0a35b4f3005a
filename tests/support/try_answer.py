"""Try a file's answer as the tests do: ``.venv/bin/python -m tests.support.try_answer 12.1 FILE [--repeat 20]``."""

from __future__ import annotations

import argparse
import collections
import sys
import time
from pathlib import Path

from labsupport.checks.answer import Answer
from labsupport.checks.run import production_cases, run_check
from labsupport.lessons import catalogue
from labsupport.notebook import slips
from labsupport.view.cards import VerdictCard
from tests.lessons.edited_solution import full_source


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("exercise")
    parser.add_argument("file")
    parser.add_argument("--seed", type=int, default=1, help="of the first run; each further one takes the next")
    parser.add_argument("--repeat", type=int, default=1)
    parser.add_argument("--full", action="store_true", help="as the grader runs it: no screening, one lane at a time")
    parser.add_argument("--production", action="store_true", help="run the production cases instead")
    args = parser.parse_args()
    exercise = catalogue.find(args.exercise)
    only = production_cases(exercise) if args.production else None
    tally: collections.Counter[str] = collections.Counter()
    for seed in range(args.seed, args.seed + args.repeat):
        started = time.monotonic()
        answer = Answer(exercise.takes, "source", full_source(Path(args.file)).encode(), args.file)
        verdict = run_check(
            exercise,
            answer,
            seed=seed,
            interactive=not args.full,
            only=only,
        )
        verdict = slips.explain(exercise, verdict, answer)
        tally[f"{verdict.outcome.value} {verdict.misconception}".strip()] += 1
        print(VerdictCard(verdict, misconception=exercise.misconceptions.get(verdict.misconception, "")).text())
        print(f"  ({time.monotonic() - started:.1f} s, seed {seed})", flush=True)
    if args.repeat > 1:
        print(dict(tally))
    return 0


if __name__ == "__main__":
    sys.exit(main())
