"""Measure how long the review takes to save a decision and to export, with 300 learners and 12 assignments.

`bench_term` fills the record. The real command serves it over HTTP, so the browser's own time is not included.
"""

from __future__ import annotations

import base64
import json
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

import psutil

from labsupport.environment import ROOT
from labsupport.lessons import catalogue
from tests.bench.bench_term import ASSIGNMENTS, FILL
from tests.grading.review.serving import fields, request, served

GOAL_S = 1.0
COMMENTS_PER_LEARNER = 3


def rows(quick: bool = False) -> Iterator[dict]:
    """Yield the elapsed time and the server's processor time of each kind of step."""
    size = 30 if quick else 300
    with tempfile.TemporaryDirectory() as name:
        subprocess.run([sys.executable, "-c", FILL, name, str(size), str(ASSIGNMENTS)], cwd=ROOT, check=True)
        yield from measure(pathlib.Path(name, "out"), size)


def measure(out: pathlib.Path, size: int) -> Iterator[dict]:
    # The term has earlier decisions, and a late penalty without times puts 21 marks of lesson 10 into the queue.
    lessons = catalogue.lessons()[:COMMENTS_PER_LEARNER]
    lines = [f"learner{number},{one.exercises[0].id},,See the notes\n" for number in range(size) for one in lessons]
    lines += [f"learner{number},10,yes,\n" for number in range(21)]
    (out / "changes.csv").write_text("learner,lesson,late,comment\n" + "".join(lines))
    policy = out / "term.toml"
    policy.write_text("late_percent_per_day = 10\n" + policy.read_text())
    with served(out) as (url, process):
        server = psutil.Process(process.pid)
        yield {"case": "start, processor time", "value": sum(server.cpu_times()[:2]), "unit": "s"}

        def step(action: str, form: dict[str, str]) -> tuple[str, tuple[float, float]]:
            used = sum(server.cpu_times()[:2])
            began = time.perf_counter()
            status, reply = request(url + action, form)
            assert status == 200 and json.loads(reply)["undo"], reply
            status, page = request(url + json.loads(reply)["next"])
            assert status == 200, page
            return page, (time.perf_counter() - began, sum(server.cpu_times()[:2]) - used)

        marks = []
        _, page = request(url + "mark?learner=learner0&assignment=10")
        for _ in range(20):
            page, cost = step("mark", fields(page) | {"mark-10.1 v1": "1", "late": "no"})
            marks.append(cost)
        yield from _summary("save a mark and show the next", marks)
        pages = [request(url + f"exercise?assignment=08&exercise=08.{number}")[1] for number in range(1, 5)]
        groups = [step("exercise", fields(page) | {"mark": "1"})[1] for page in pages]
        yield from _summary("save a group and show the next", groups)
        _, page = request(url + "mark?learner=learner1&assignment=05")
        _, (_, used) = step("mark", fields(page) | {"author-0": "learner2"})
        case = "name a file's author, processor time"
        yield {"case": case, "value": used, "unit": "s", "goal": "under 1 s", "holds": used < GOAL_S}
        yield from export(url, server, size)


def export(url: str, server: psutil.Process, size: int) -> Iterator[dict]:
    """Yield the processor time of each step of an export to Canvas, once the learners' pages are up to date."""

    def post(action: str, form: dict[str, str]) -> str:
        status, reply = request(url + action, form)
        assert status == 200, reply
        return request(url + json.loads(reply)["next"])[1]

    post("export", {})
    page = request(url + "mark?learner=learner3&assignment=00")[1]
    post("mark", fields(page) | {"comment": "A decision precedes most exports."})
    upload = {"name": "grades.csv", "contents": base64.b64encode(_gradebook(size).encode()).decode()}
    steps = {
        "open Export": lambda page: request(url + "export")[1],
        "show the rows": lambda page: post("gradebook", upload),
        "write the files": lambda page: post("export", fields(page)),
        "return to the queue": lambda page: request(url + "queue")[1],
    }
    for name, step in steps.items():
        used = sum(server.cpu_times()[:2])
        page = step(page)
        assert name != "write the files" or "canvas_00.csv" in page, page
        yield {"case": f"{name}, processor time", "value": sum(server.cpu_times()[:2]) - used, "unit": "s"}


def _gradebook(size: int) -> str:
    lessons = catalogue.lessons()[:ASSIGNMENTS]
    titles = ",".join(f"{one.number} ({500 + index})" for index, one in enumerate(lessons))
    points = ",".join(str(one.points) for one in lessons)
    lines = [f"Student,ID,SIS User ID,SIS Login ID,Section,{titles}", f"    Points Possible,,,,,{points}"]
    lines += [f"learner{number},{1000 + number},,login{number},A" + "," * len(lessons) for number in range(size)]
    return "\n".join(lines) + "\n"


def _summary(case: str, costs: list[tuple[float, float]]) -> Iterator[dict]:
    elapsed, used = zip(*costs, strict=True)
    values = {
        "median elapsed time": statistics.median(elapsed),
        "median processor time": statistics.median(used),
        "highest processor time": max(used),
    }
    for name, value in values.items():
        yield {"case": f"{case}, {name}", "value": value, "unit": "s", "goal": "under 1 s", "holds": value < GOAL_S}
