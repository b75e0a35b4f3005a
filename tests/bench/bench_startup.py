"""Compare the processor time of small grading runs with release 1.4.0: one notebook, and one late file in a term.

Each run is the real command with all its processes, on Linux. Both versions use the same compiled libraries, and each
fills its own term as ``bench term`` does. ``bench startup/notebook`` leaves the term out.
"""

from __future__ import annotations

import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from labsupport.environment import ROOT
from labsupport.errors import LabBug
from tests.bench import bench_term
from tests.bench.copies import against_release, released_copy
from tests.grading.downloads import FIRST

GRADE = """
import sys
from labsupport import cli
from labsupport.instructor.grading import grade
sys.exit(grade.main(cli._parser().parse_args(["grade", "--allow-unsandboxed", "--seed", "7", *sys.argv[1:]])))
"""
# A process's time counts only if an ancestor waits for it, so this program adopts the orphans of the command.
TOTAL = """
import contextlib, os, subprocess, sys
from labsupport.instructor.grading.sandbox import watch
watch.adopt_orphans()
subprocess.run(sys.argv[2:], cwd=sys.argv[1], check=True)
with contextlib.suppress(ChildProcessError):
    while os.wait(): pass
print(os.times().children_user + os.times().children_system)
"""


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the median of both versions, which take turns."""
    rounds, learners = (1, 10) if quick else (3, 300)
    with tempfile.TemporaryDirectory() as name, released_copy() as release:
        folders = {root: Path(tempfile.mkdtemp(dir=name)) for root in (ROOT, release)}
        costs = [[cost_s(*pair, turn, f"one{turn}") for pair in folders.items()] for turn in range(rounds + 1)]
        yield row("one notebook of lesson 00", costs[1:])  # The first round fills the caches.
        if part == "notebook":
            return
        for root, folder in folders.items():
            sizes = [str(learners), str(bench_term.ASSIGNMENTS)]
            subprocess.run([sys.executable, "-c", bench_term.FILL, folder, *sizes], cwd=root, check=True)
        costs = [[cost_s(*pair, turn, "out") for pair in folders.items()] for turn in range(rounds)]
        yield row(f"one late file among {learners} learners", costs)


def cost_s(root: Path, folder: Path, learner: int, out: str) -> float:
    """Grade one learner's solved notebook into `folder / out`, with the package in `root`."""
    file = folder / f"learner{learner}_LATE_{1000 + learner}_7_{FIRST}"
    file.write_bytes((root / "solutions" / FIRST).read_bytes() + b"\n" * learner)
    return grading_s(root, file, folder / out)


def grading_s(root: Path, file: Path, out: Path) -> float:
    """Return the processor time of ``grade`` with all its processes."""
    command = [sys.executable, "-c", TOTAL, root, sys.executable, "-c", GRADE, file, "--out", out]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
    done = subprocess.run(command, cwd=ROOT, env=environment, check=False, capture_output=True, text=True)
    if done.returncode:
        raise LabBug(f"grading {file.name} gave no final marks:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return float(done.stdout.split()[-1])


def row(case: str, costs: list[list[float]]) -> dict:
    current, released = map(statistics.median, zip(*costs, strict=True))
    return {"case": case, "value": current, "unit": "s"} | against_release(current, released)
