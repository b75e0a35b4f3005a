"""Compare the checks in the browser edition's Python with the same checks in CPython.

    bench browser                  the processor time of each check, on a right answer
    bench browser/07.1,10          the same for some exercises or lessons
    bench browser/answers          whether every stored answer gets the same verdict in both
    bench browser/answers:07.1,10  the same for some exercises or lessons

Processor time covers all processes on each side: Chromium's, and the check's with its children.
"""

from __future__ import annotations

import contextlib
import pathlib
import shutil
import sys
import tempfile
from collections.abc import Iterator

import psutil
from playwright.sync_api import sync_playwright

from labsupport import environment
from labsupport.checks.run import run_check
from labsupport.lessons import catalogue
from labsupport.observe.child.fork_server import ForkServer
from tests.lessons.edited_solution import full_source
from tests.publish.site.conftest import CHROMIUM_OPTIONS
from tests.support.judging import answer_files, misconception, stored_answer
from tests.support.suite import BROWSERS

MAX_RATIO = 3.0
REPEATS = 2  # The last repetition counts, because the first one also imports the check.
SEED = 2


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    environment.add("site")
    from tests.publish.site.bare_pyodide import bare_pyodide

    compares_verdicts = part.startswith("answers")
    prefixes = tuple(part.removeprefix("answers").removeprefix(":").split(","))
    exercises = [
        exercise
        for lesson in catalogue.lessons()
        for exercise in lesson.exercises
        if exercise.id.startswith(prefixes) and not exercise.needs_servers
    ]
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        program = next(filter(None, map(shutil.which, BROWSERS)))
        browser = playwright.chromium.launch(executable_path=program, args=CHROMIUM_OPTIONS)
        with browser, bare_pyodide(browser, pathlib.Path(folder, "served"), pathlib.Path(folder)) as call:
            measure = _verdict_row if compares_verdicts else _time_row
            for exercise in exercises:
                yield measure(exercise, call)


def _time_row(exercise, call) -> dict:
    path = answer_files(exercise.id)[0]
    for _ in range(REPEATS):
        before_s = _processor_s()
        local = _judge_locally(exercise, path)
        between_s = _processor_s()
        remote = call("judge", exercise.id, full_source(path), SEED)
        after_s = _processor_s()
    browser_s = after_s - between_s
    local_s = between_s - before_s
    return {
        "case": exercise.id,
        "value": round(browser_s, 2),
        "unit": "s",
        "baseline": "CPython",
        "baseline_value": round(local_s, 2),
        "goal": f"both pass; ratio at most {MAX_RATIO:g}",
        "holds": local[0] == remote["outcome"] == "pass" and browser_s <= MAX_RATIO * local_s,
    }


def _verdict_row(exercise, call) -> dict:
    """Count the answers whose verdict differs. CPython judges only those that do not get their expected verdict."""
    paths = answer_files(exercise.id)
    different = []
    not_checked = 0
    for path in paths:
        verdict = call("judge", exercise.id, full_source(path), SEED)
        found = (verdict["outcome"], verdict["misconception"])
        expected = ("pass", "") if misconception(path) is None else ("fail", misconception(path))
        if verdict["summary"].startswith("not checked"):
            not_checked += 1
        elif found != expected and found != _judge_locally(exercise, path):
            different.append(f"{path.name} ({verdict['outcome']}: {verdict['summary']})")
    for line in different:
        print(f"{exercise.id}: {line}", file=sys.stderr, flush=True)
    return {
        "case": f"{exercise.id}: {len(paths)} answers, {not_checked} not checked",
        "value": len(different),
        "unit": "differ",
        "goal": "none differs",
        "holds": not different,
    }


def _judge_locally(exercise, path) -> tuple[str, str]:
    """Judge an answer as `check` does in a notebook."""
    answer = stored_answer(exercise, path)
    with ForkServer(exercise.module) as server:
        answer.launch = server.launch
        verdict = run_check(exercise, answer, seed=SEED, interactive=True)
    return verdict.outcome.value, verdict.misconception


def _processor_s() -> float:
    """Return the processor time of this process and all its descendants, including those that have ended."""
    total_s = 0.0
    for process in (psutil.Process(), *psutil.Process().children(recursive=True)):
        with contextlib.suppress(psutil.Error):
            total_s += sum(process.cpu_times()[:4])
    return total_s
