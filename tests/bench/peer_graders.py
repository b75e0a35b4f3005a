"""Install and run nbgrader and Otter, the baselines of the grading benchmarks."""

from __future__ import annotations

import csv
import os
import shutil
import subprocess
import sys
import tempfile
import venv
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from platformdirs import user_cache_path

from labsupport.errors import SetupError
from labsupport.processes import capacity

PEERS = ("nbgrader==0.9.6", "otter-grader==7.0.0")


def autograde(course: Path, assignment: str) -> dict[str, float]:
    """Run `nbgrader autograde` with one process per core, and return each learner's mark."""
    names = sorted(os.listdir(course / "submitted"))
    count = min(capacity.cores(), len(names))
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(count) as threads:
        # Each process gets a course of its own, so that none waits for another's lock on the gradebook.
        shares = [Path(folder, str(index)) for index in range(count)]
        for index, share in enumerate(shares):
            shutil.copytree(course, share, ignore=shutil.ignore_patterns("out", *set(names) - set(names[index::count])))
        results = threads.map(_autograde_share, shares, [assignment] * count)
        return {name: mark for marks in results for name, mark in marks.items()}


def _autograde_share(course: Path, assignment: str) -> dict[str, float]:
    run_peer(course, "nbgrader", "autograde", assignment, "--create", "--force")
    run_peer(course, "nbgrader", "export", "--to", "grades.csv")
    with (course / "grades.csv").open(newline="") as file:
        return {row["student_id"]: float(row["raw_score"]) for row in csv.DictReader(file)}


def run_peer(folder: Path, *arguments: str) -> None:
    """Run a command of nbgrader or Otter in `folder`."""
    programs = _installed()
    path = f"{programs}{os.pathsep}{os.environ['PATH']}"
    command = [str(programs / arguments[0]), *arguments[1:]]
    environment = {**os.environ, "PATH": path, "JUPYTER_PLATFORM_DIRS": "1", "JUPYTER_PATH": str(folder)}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    if done.returncode:
        raise SetupError(f"{' '.join(arguments[:2])} failed:\n{done.stderr[-2000:]}", do=f"look at {programs}")


def _installed() -> Path:
    """Return the directory of the baseline graders' executables, installing them on first use."""
    home = user_cache_path("labsupport") / f"bench-{'-'.join(PEERS)}-{sys.version_info[0]}.{sys.version_info[1]}"
    ready = home / "ready"
    if not ready.exists():
        print(f"installing {' and '.join(PEERS)} into {home} ...", file=sys.stderr, flush=True)
        venv.create(home, with_pip=True, clear=True)
        command = [str(home / "bin" / "python"), "-m", "pip", "install", "--quiet", *PEERS]
        if subprocess.call(command, stdout=sys.stderr):
            raise SetupError("nbgrader and Otter could not be installed.", do="check the network connection and retry")
        ready.touch()
    return home / "bin"
