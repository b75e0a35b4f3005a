"""Count the stored wrong answers for which the run viewer opens at a step that the verdict is about.

The sample has answers to every simulated exercise, and `tests/view/openings.py` judges the steps. ``bench openings/19``
takes one lesson, and ``--quick`` one answer per exercise. A verdict that names no node or time fits any event.
"""

from __future__ import annotations

import collections
import sys
from collections.abc import Iterator

from tests.support.exercise_folders import folder_name
from tests.support.judging import Judge
from tests.view import openings
from tests.view.openings import Opening

ANSWERS_PER_EXERCISE = 3
SEED = 1
MIN_SHARE = 0.9
FITTING = (Opening.EVENT, Opening.DEADLINE)


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the number of answers with each kind of opening, and the share that fits."""
    paths = openings.sample(part, 1 if quick else ANSWERS_PER_EXERCISE, SEED)
    counts: collections.Counter[Opening] = collections.Counter()
    with Judge() as judge:
        for path in paths:
            verdict, run = openings.check_and_record(judge, path)
            opening = openings.classify(run)
            counts[opening] += 1
            if opening not in FITTING:
                print(f"{folder_name(path)}/{path.name} {opening.value}: {verdict.summary}", file=sys.stderr)
    for opening in Opening:
        row = {"case": opening.value, "value": counts[opening], "unit": "answers"}
        yield row | {"goal": "none", "holds": not counts[opening]} if opening is Opening.UNRELATED else row
    share = sum(counts[opening] for opening in FITTING) / len(paths)
    yield {
        "case": f"opens at the event or deadline, of {len(paths)} wrong answers",
        "value": round(100 * share, 1),
        "unit": "%",
        "goal": f"at least {MIN_SHARE:.0%}",
        "holds": share >= MIN_SHARE,
    }
