"""Measure how the cost of grading grows with class size: 1,000 different notebooks of lesson 00, compared with 100.

The processor time of a killed sandbox process is not reported to its ancestors, so processor time is measured for the
benchmark's whole cgroup, or without one for the whole machine. Nothing else should run there. Memory is the peak of the
summed proportional set sizes of the grader's processes. ``bench class_size/zip`` and ``class_size/gztar`` submit the
class as one archive instead of a folder. ``class_size/release`` compares the large class's cost with release 1.4.0's.
"""

from __future__ import annotations

import contextlib
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
from typing import NamedTuple

import psutil

from labsupport.environment import ROOT
from labsupport.errors import LabBug
from labsupport.processes.owned import OwnedProcess
from tests.bench.bench_startup import GRADE
from tests.bench.copies import against_release, released_copy

SIZES = (100, 1_000)
QUICK_SIZES = (10, 100)
SAMPLE_INTERVAL_S = 1.0
CGROUP_MOUNTS = ("/sys/fs/cgroup", "/sys/fs/cgroup/unified")


class Cost(NamedTuple):
    processor_s: float
    peak_mb: float


def rows(quick: bool = False, part: str = "") -> list[dict]:
    """Return the processor time and the peak memory of the large class, each with the small class as its baseline."""
    small_size, large_size = QUICK_SIZES if quick else SIZES
    if part == "release":
        return release_rows(large_size)
    small, large = cost(small_size, part), cost(large_size, part)
    measures = [
        ("processor time", "s", large.processor_s, small.processor_s, 12),
        ("peak memory", "MB", large.peak_mb, small.peak_mb, 1.5),
    ]
    return [
        {
            "case": f"{name}, {large_size:,} learners",
            "value": value,
            "unit": unit,
            "baseline": f"{small_size} learners",
            "baseline_value": baseline,
            "goal": f"ratio at most {max_ratio}",
            "holds": value <= max_ratio * baseline,
        }
        for name, unit, value, baseline, max_ratio in measures
    ]


def release_rows(size: int) -> list[dict]:
    """Return the same two measures, each with the release as its baseline."""
    with released_copy() as release:
        current = cost(size)
        released = cost(size, root=release)
    measures = [("processor time", "s"), ("peak memory", "MB")]
    return [
        {"case": f"{name}, {size:,} learners", "value": value, "unit": unit} | against_release(value, baseline)
        for (name, unit), value, baseline in zip(measures, current, released, strict=True)
    ]


def cost(size: int, archive_format: str = "", root: pathlib.Path = ROOT) -> Cost:
    """Grade a class of this size with the command in `root`."""
    solved = json.loads((root / "solutions" / "00_start_here.ipynb").read_text("utf-8"))
    with tempfile.TemporaryDirectory() as name:
        submissions, results = pathlib.Path(name, "submissions"), pathlib.Path(name, "results")
        submissions.mkdir()
        for number in range(size):
            solved["metadata"]["author"] = number  # Identical notebooks would be graded only once.
            (submissions / f"learner{number:04}_00_start_here.ipynb").write_text(json.dumps(solved), "utf-8")
        if archive_format:
            submissions = pathlib.Path(shutil.make_archive(str(submissions), archive_format, submissions))
        return measured(submissions, results, size, "--jobs", "2", root=root)


def measured(
    submissions: pathlib.Path, results: pathlib.Path, size: int, *flags: str, root: pathlib.Path = ROOT
) -> Cost:
    """Grade the solved work of `size` learners, and verify that each gets full marks."""
    # With "-m labsupport", the release would first install its own packages.
    command = [sys.executable, "-c", GRADE, submissions, "--out", results, *flags]
    start_s, peak_mb = busy_s(), 0.0
    grader = OwnedProcess(command, cwd=root, stdout=subprocess.DEVNULL)
    try:
        while grader.poll() is None:
            peak_mb = max(peak_mb, memory_mb(grader.pid))
            time.sleep(SAMPLE_INTERVAL_S)
    finally:
        grader.end()
    processor_s = busy_s() - start_s
    learners = json.loads((results / "grades.json").read_text("utf-8"))["learners"]
    full_marks = sum(lesson["points"] == lesson["of"] for learner in learners for lesson in learner["lessons"])
    if full_marks != size:
        raise LabBug(f"only {full_marks} of {size} solved notebooks got full marks")
    return Cost(processor_s, peak_mb)


def busy_s() -> float:
    for mount in CGROUP_MOUNTS:
        with contextlib.suppress(OSError, KeyError):
            group = pathlib.Path("/proc/self/cgroup").read_text().rpartition("0::/")[2].strip()
            counters = dict(map(str.split, pathlib.Path(mount, group, "cpu.stat").read_text().splitlines()))
            return int(counters["usage_usec"]) / 1e6
    times = psutil.cpu_times()
    return times.user + times.system


def memory_mb(pid: int) -> float:
    total = 0
    with contextlib.suppress(psutil.Error):
        for process in (psutil.Process(pid), *psutil.Process(pid).children(recursive=True)):
            with contextlib.suppress(psutil.Error):
                memory = process.memory_full_info()
                total += getattr(memory, "pss", memory.uss)
    return total / 1e6
