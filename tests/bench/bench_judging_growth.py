"""Compare the processor time of judging the reference solutions with that of the latest release.

Both versions run ``bench judging`` on their own solutions to the release's exercises. They judge each lesson at the
same time, so that the machine's load affects both. ``bench judging_growth/07,17`` takes some lessons.
"""

from __future__ import annotations

import functools
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from labsupport.environment import ROOT
from tests.bench.copies import RELEASE, against_release, released_copy

PROGRAM = """
import json, sys
from tests.bench import bench_judging
bench_judging.GOALS.clear()
print(json.dumps({row["case"]: row["value"] for row in bench_judging.rows(part=sys.argv[1])}))
"""


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the processor time of each exercise in both versions, and then the totals."""
    current_s = released_s = 0.0
    with released_copy() as release, ThreadPoolExecutor(2) as pool:
        shutil.copy(ROOT / "tests" / "bench" / "bench_judging.py", release / "tests" / "bench")
        released_lessons = sorted(path.name[:2] for path in release.glob("solutions/[0-9]*.ipynb"))
        for lesson in part.split(",") if part else released_lessons[: 1 if quick else None]:
            current, released = pool.map(functools.partial(costs_s, lesson), (ROOT, release))
            for exercise in sorted(released.keys() - {"total"}):
                current_s += current[exercise]
                released_s += released[exercise]
                yield row(exercise, current[exercise], released[exercise])
    yield row("total", current_s, released_s) | against_release(current_s, released_s)


def costs_s(lesson: str, root: Path) -> dict[str, float]:
    """Return the processor time for each exercise of a lesson, with the package in `root`."""
    environment = {**os.environ, "PYTHONPATH": str(root)}
    output = subprocess.check_output([sys.executable, "-c", PROGRAM, lesson], cwd=root, env=environment)
    return json.loads(output.splitlines()[-1])


def row(case: str, value: float, baseline: float) -> dict:
    return {"case": case, "value": value, "unit": "s", "baseline": RELEASE, "baseline_value": baseline}
