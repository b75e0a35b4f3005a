"""Count the stored wrong Rafts whose faulty lines are within three clicks of the run viewer's opening step.

`tests/view/clicks.py` defines the clicks. ``bench viewer/17.2`` takes one milestone, and ``--quick`` a tenth.
This is the shortest route, so it does not measure whether a learner chooses it.
"""

from __future__ import annotations

from collections.abc import Iterator

from labsupport.view.run import recorder
from tests.support.exercise_folders import FOLDERS
from tests.view import clicks

MAX_CLICKS = 3
MIN_SHARE = 0.9


def rows(quick: bool = False, part: str = "17") -> Iterator[dict]:
    """Yield the number of answers that need at most 0, 1, 2 and 3 clicks."""
    paths = sorted(FOLDERS.glob(f"{part}*/wrong/*.py"))[:: 10 if quick else 1]
    lengths = []
    for path in paths:
        if simulation := clicks.failing_simulation(path):
            run = recorder.record(simulation)
            route = clicks.route(run, clicks.faulty_lines(path, run))
            lengths += [] if route is None else [len(route)]
    for limit in range(MAX_CLICKS + 1):
        count = sum(length <= limit for length in lengths)
        row = {"case": f"within {limit} clicks, of {len(paths)} wrong answers", "value": count, "unit": "answers"}
        goal = {"goal": f"at least {MIN_SHARE:.0%}", "holds": count >= MIN_SHARE * len(paths)}
        yield row | goal if limit == MAX_CLICKS else row
