"""Measure how long a learner waits for each check of a reference solution, and of wrong answers.

For each exercise, a new Python process defines the solution and calls `check` twice in a row, as a
notebook does. No server is running beforehand, and there is no pause between the two calls.

- The *first* check includes importing the check and starting its servers.
- The *repeated* check is what a learner waits for after each edit. It runs every case again, but it may reuse whatever
  the process has kept, such as imported modules and running servers.
- The *failing* check is the mean of `WRONG_ANSWERS` of the default answers that `expected.toml` lists for
  the exercise, evenly spaced, or the first one in a quick run. Its time includes rendering the result.

Each row also gives the processor time of the whole machine, the time in which a server was starting, and the time in
which no process was ready to run. These overlap, so they do not add up to the elapsed time.

``bench waiting/08`` takes one lesson, ``bench waiting/05.2,07`` several exercises or lessons, and ``waiting/servers``
all exercises on real servers. Run it on an idle Linux machine.

``bench waiting/release`` or ``waiting/release,08`` compares with 1.4.0. Both versions check each exercise at the same
time, so that the machine's load affects both, and each is slower than it would be alone.
"""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import psutil

from labsupport.checks.exercise import Exercise
from labsupport.environment import ROOT
from labsupport.errors import LabBug, LearnerError
from labsupport.lessons import catalogue
from labsupport.services.commands import prefetch
from tests.bench.copies import RELEASE, against_release, answers_in, compile_package, released_copy
from tests.lessons.edited_solution import full_source
from tests.support.exercise_folders import FOLDERS
from tests.support.judging import default_answers

CALLS = ("first", "repeated", "failing")
WRONG_ANSWERS = 2
SAMPLE_INTERVAL_S = 0.02
# This program runs in both releases. The names that it needs later begin with an underscore, because the solution's
# cells run in the same namespace.
PROGRAM = """
import json as _json, linecache, pathlib, sys, time
from labsupport import check, check_file as _check_file
from labsupport.submissions.assemble import Pristine
from labsupport.submissions.notebooks import read
from labsupport.lessons import catalogue
from labsupport.services.lifecycle.base import Service
from tests.support.exercise_folders import FOLDERS

exercise = catalogue.find(sys.argv[1])
lesson = catalogue.lesson(exercise.id[:2])
sys.path += lesson.modules()
cells, _ = read(pathlib.Path("solutions", f"{lesson.notebook}.ipynb").read_bytes())
[answer] = Pristine.of(lesson).only([exercise.id]).assemble(cells)
_call = compile(exercise.call, "check", "eval")
_clock = time.monotonic
_calls = []
_starts = []
_id, *_wrong = sys.argv[1:]
_start_server = Service.start

def _timed_start(*arguments, **options):
    began = _clock()
    try:
        return _start_server(*arguments, **options)
    finally:
        _starts.append([began, _clock()])

Service.start = _timed_start
# As in a notebook, the code needs a file name and its source. Otherwise the check would not take it for the learner's.
_source = "\\n".join(part.source for part in answer.parts)
_name = "<ipython-input-1-solution>"
linecache.cache[_name] = (len(_source), None, _source.splitlines(keepends=True), _name)
exec(compile(_source, _name, "exec"))
for _ in range(2):
    _start = _clock()
    _card = eval(_call)
    _calls.append([_start, _clock()])
    assert _card, _card.text()
for _path in _wrong:
    _start = _clock()
    _card = _check_file(_id, _path)
    _card._repr_mimebundle_()
    _calls.append([_start, _clock()])
    assert _card.verdict.outcome.value == "fail", _card.text()
print(_json.dumps([_calls, _starts]))
"""


class Cost(NamedTuple):
    """The times of one check, in seconds."""

    elapsed: float
    processor: float
    starting: float
    idle: float


class Sample(NamedTuple):
    """The machine's state at one time of the monotonic clock."""

    at: float
    processor_s: float
    is_idle: bool


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the times of each check, then the total, median and slowest. By default, a quick run takes lesson 00."""
    words = tuple(word for word in part.split(",") if word not in ("", "release")) or ("00" if quick else "",)
    exercises = [
        one
        for lesson in catalogue.lessons()
        for one in lesson.exercises
        if one.id.startswith(words) or ("servers" in words and one.needs_servers)
    ]
    if not exercises:
        raise LearnerError(f"No exercise matches {part!r}.", do="name lessons or exercises, as in waiting/05.2,07")
    for lesson in sorted({exercise.id[:2] for exercise in exercises}):
        prefetch.bring(lesson)  # A solution imports its client before any server has started and installed it.
    costs: dict[str, list[dict[str, Cost]]] = {}
    compile_package(ROOT)
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        roots = [ROOT]
        if "release" in part.split(","):
            roots.append(stack.enter_context(released_copy()))
        for exercise in exercises:
            wrong = wrong_answers(exercise.id, roots, 1 if quick else WRONG_ANSWERS)
            with ThreadPoolExecutor() as pool:
                runs = [pool.submit(measure, exercise.id, wrong, root, folder) for root in roots]
            costs[exercise.id] = [run.result() for run in runs]
            for call in CALLS:
                yield row(f"{exercise.id}, {call}", [version[call] for version in costs[exercise.id]])
    for name, needs_servers in (("real servers", True), ("no servers", False)):
        if group := [one for one in exercises if one.needs_servers == needs_servers]:
            yield from summary(name, group, costs)
    yield from summary("all", exercises, costs)


def summary(name: str, exercises: Sequence[Exercise], costs: dict[str, list[dict[str, Cost]]]) -> Iterator[dict]:
    for call in CALLS:
        versions = [
            [cost[call] for cost in version] for version in zip(*(costs[one.id] for one in exercises), strict=True)
        ]
        total = row(f"{name}, total, {call}", [Cost(*map(sum, zip(*version, strict=True))) for version in versions])
        if "baseline" in total and name == "all":
            total |= against_release(total["value"], total["baseline_value"])
        yield total
        yield row(f"{name}, median, {call}", [statistics.median_high(version) for version in versions])
        yield row(f"{name}, slowest, {call}", [max(version) for version in versions])


def wrong_answers(exercise: str, roots: Sequence[pathlib.Path], count: int) -> list[pathlib.Path]:
    """Return a sample of the listed wrong answers that all copies of the course have."""
    listed = [path for path in default_answers() if path.parent == FOLDERS / exercise / "wrong"]
    shared = [
        path for path in listed if all((answers_in(root, exercise, "wrong") / path.name).exists() for root in roots)
    ]
    return list(dict.fromkeys(shared[len(shared) * index // count] for index in range(count)))


def measure(exercise: str, wrong: Sequence[pathlib.Path], root: pathlib.Path, scratch: str) -> dict[str, Cost]:
    """Return the cost of each of the `CALLS` with the package in `root`."""
    environment = {**os.environ, "PYTHONPATH": str(root), "LAB_PROGRESS_FILE": f"{scratch}/{root.name}.jsonl"}
    copies = [pathlib.Path(tempfile.mkdtemp(dir=scratch), path.name) for path in wrong]
    for path, copy in zip(wrong, copies, strict=True):
        copy.write_text(full_source(path), "utf-8")
    command = [sys.executable, "-c", PROGRAM, exercise, *map(str, copies)]
    samples: list[Sample] = []
    is_done = threading.Event()

    def watch() -> None:
        while not is_done.wait(SAMPLE_INTERVAL_S):
            samples.append(sample())

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        done = subprocess.run(command, cwd=root, env=environment, capture_output=True, text=True, check=False)
    finally:
        is_done.set()
        watcher.join()
    if done.returncode:
        raise LabBug(f"an answer to {exercise} got the wrong verdict:\n{done.stderr[-4000:]}")
    calls, starts = json.loads(done.stdout.splitlines()[-1])
    first, repeated, *failing = (cost_between(*call, samples, starts) for call in calls)
    return dict(zip(CALLS, [first, repeated, Cost(*map(statistics.mean, zip(*failing, strict=True)))], strict=True))


def sample() -> Sample:
    times = psutil.cpu_times()
    runnable = int(pathlib.Path("/proc/loadavg").read_text().split()[3].partition("/")[0])
    return Sample(
        time.monotonic(), times.user + times.nice + times.system, is_idle=runnable <= 1
    )  # One is this thread.


def cost_between(start: float, end: float, samples: Sequence[Sample], starts: Sequence[Sequence[float]]) -> Cost:
    during = [one for one in samples if start <= one.at <= end]
    if not during:
        return Cost(end - start, 0, 0, 0)
    interval_s = (end - start) / len(during)
    return Cost(
        elapsed=end - start,
        processor=during[-1].processor_s - during[0].processor_s,
        starting=interval_s * sum(any(began <= one.at <= ended for began, ended in starts) for one in during),
        idle=interval_s * sum(one.is_idle for one in during),
    )


def row(case: str, versions: Sequence[Cost]) -> dict:
    cost, *baseline = versions
    parts = f"processor {cost.processor:.1f} s, server start {cost.starting:.1f} s, idle {cost.idle:.1f} s"
    compared = {"baseline": RELEASE, "baseline_value": baseline[0].elapsed} if baseline else {}
    return {"case": f"{case} ({parts})", "value": cost.elapsed, "unit": "s", **compared}
