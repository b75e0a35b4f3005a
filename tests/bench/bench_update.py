"""Time `update` in a clone that is 50 commits behind the course, and in one that is 500 behind.

Both have the course's lessons, with a learner's note in each. The time includes fetching from a local repository, but
not Python's start.
"""

from __future__ import annotations

import statistics
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from labsupport import statements
from labsupport.workspace import history
from tests.support import given
from tests.workspace import clones, histories

FEW, MANY = 50, 500
MAX_RATIO = 2


def rows(quick: bool = False) -> Iterator[dict]:
    """Yield the median time of the long update, with the short one as its baseline."""
    pairs = [(_seconds(FEW), _seconds(MANY)) for _ in range(1 if quick else 3)]
    few, many = map(statistics.median, zip(*pairs, strict=True))
    yield {
        "case": f"update over {MANY} commits",
        "value": many,
        "unit": "s",
        "baseline": f"{FEW} commits",
        "baseline_value": few,
        "goal": f"at most {MAX_RATIO} times as long",
        "holds": many <= MAX_RATIO * few,
    }


def _seconds(commits: int) -> float:
    lessons = {f"lessons/{path.name}": path.read_bytes() for path in sorted(given.lessons().glob("[0-9]*.ipynb"))}
    with tempfile.TemporaryDirectory() as root:
        work = histories.clone_behind(Path(root), lessons, commits)
        for cached in (statements.statements, history._is_generated_from):  # A real update starts with empty caches.
            cached.cache_clear()
        start = time.perf_counter()
        clones.update(work)
        elapsed = time.perf_counter() - start
        for name in lessons:
            text = (work / name).read_text("utf-8")
            assert histories.NOTE in text and "Revision " in text, name
    return elapsed
