"""Compare the time to a sweep's verdict with release 1.5.0's, for the solution to 12.1, Celery and Huey.

``crashes/huey`` selects one sweep, and ``--quick`` only runs 12.1. All of them take about 20 minutes, mostly in waits.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from labsupport import LearnerError, environment
from labsupport.errors import LabBug
from tests.bench.copies import MAX_COST_RATIO, released_copy

RELEASE = "6d70f25b"
VERDICTS = {"12.1": "passed", "celery": "failed", "huey": "failed", "safe-celery": "passed"}


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield each sweep's time. A fault must take a third of the release's, and a pass only add its new crash points."""
    names = part.split(",") if part else ["12.1"] if quick else list(VERDICTS)
    if not set(names) <= set(VERDICTS):
        raise LearnerError(f"There is no sweep named {part}.", do=f"choose from {', '.join(VERDICTS)}")
    if any("celery" in name for name in names):
        environment.add("celery")
    with released_copy(RELEASE) as release:
        for name in names:
            old = measured(name, release)
            new = measured(name, environment.ROOT)
            added = sum(not moment.startswith("before") for moment in new["moments"])
            ratio = 1 / 3 if VERDICTS[name] == "failed" else MAX_COST_RATIO * (1 + added / len(old["moments"]))
            yield {
                "case": f"{name}: {new['verdict']} after {len(new['moments'])} crashes (1.5.0: {len(old['moments'])})",
                "value": round(new["seconds"], 1),
                "unit": "s",
                "baseline": RELEASE,
                "baseline_value": round(old["seconds"], 1),
                "goal": f"{VERDICTS[name]}, ratio at most {ratio:.2f}",
                "holds": new["verdict"] == VERDICTS[name] and new["seconds"] <= ratio * old["seconds"],
            }


def measured(name: str, root: Path) -> dict:
    """Run a sweep with the package in `root`."""
    command = [sys.executable, str(Path(__file__).with_name("timed_sweeps.py")), name]
    env = {**os.environ, "PYTHONPATH": str(root)}
    done = subprocess.run(command, cwd=root, env=env, capture_output=True, text=True, check=False)
    if done.returncode:
        raise LabBug(f"the sweep {name} broke in {root}:\n{done.stderr}")
    return json.loads(done.stdout.splitlines()[-1])
