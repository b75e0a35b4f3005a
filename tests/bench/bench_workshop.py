"""Measure the time and the peak memory of grading 30 solved tours, beside 30 solved notebooks of lesson 12.

Each learner submits one zip file, and `grade` runs with its default options. It adds processes while cores are idle, so
nothing else should run. ``bench workshop/2`` fixes their number at 2. Memory is measured as in bench_class_size.py.
"""

from __future__ import annotations

import json
import tempfile
import time
import zipfile
from pathlib import Path

from labsupport.lessons import catalogue
from labsupport.services.commands import prefetch
from tests.bench.bench_class_size import measured

LEARNERS = 30
QUICK_LEARNERS = 4
MEASURES = (("time", "s"), ("peak memory", "MB"))


def rows(quick: bool = False, part: str = "") -> list[dict]:
    """Return the tour's time and memory, each with lesson 12 as its baseline."""
    size = QUICK_LEARNERS if quick else LEARNERS
    flags = ["--jobs", part] if part else []
    tour = cost(catalogue.TOUR_NAME, size, flags)
    lesson = cost("12", size, flags)
    return [
        {
            "case": f"{name}, {size} solved tours",
            "value": value,
            "unit": unit,
            "baseline": "lesson 12",
            "baseline_value": baseline,
            "goal": "ratio at most 1",
            "holds": value <= baseline,
        }
        for (name, unit), value, baseline in zip(MEASURES, tour, lesson, strict=True)
    ]


def cost(name: str, size: int, flags: list[str]) -> tuple[float, float]:
    """Return the seconds and the megabytes in which a class's solved notebooks of one lesson are graded."""
    prefetch.bring(name)
    with tempfile.TemporaryDirectory(prefix="bench-workshop-") as folder:
        submissions = Path(folder, "submissions")
        submissions.mkdir()
        for number in range(size):
            with zipfile.ZipFile(submissions / f"learner{number:04}.zip", "w") as archive:
                for path in map(catalogue.solved_notebook, catalogue.named(name)):
                    solved = json.loads(path.read_bytes())
                    solved["metadata"]["author"] = number  # Identical notebooks would be graded only once.
                    archive.writestr(path.name, json.dumps(solved))
        started = time.monotonic()
        peak_mb = measured(submissions, Path(folder, "results"), size, *flags).peak_mb
        return time.monotonic() - started, peak_mb
