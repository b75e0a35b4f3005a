"""Measure what one late file costs when a term of 12 assignments is on record, for 300 and for 3,000 learners.

Judging such a term takes days, so a stand-in for the grading processes fills the record. It gives every learner the
parsed reference notebook under a digest of their own, and real verdicts of lesson 00. One answer in five fails, with a
trace. The late file is then graded by the real command, whose own process is measured.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import hashlib
import itertools
import json
import pathlib
import subprocess
import sys
import tempfile
from typing import NamedTuple
from unittest import mock

from labsupport.environment import ROOT
from labsupport.instructor.grading import grade
from labsupport.instructor.grading.execution.orders import Judgment, Reply
from labsupport.lessons import catalogue
from labsupport.submissions import reader
from labsupport.submissions.contents import FileContents, FileRequest
from tests.grading.downloads import FIRST, notebook, zipped

SIZES = (300, 3_000)
QUICK_SIZES = (30, 300)
ASSIGNMENTS = 12
FILL = "import sys; from tests.bench.bench_term import fill; fill(sys.argv[1], *map(int, sys.argv[2:]))"
MEASURE = """
import resource, sys, time
from labsupport import cli
from labsupport.instructor.grading import grade
assert grade.main(cli._parser().parse_args(sys.argv[1:])) == 0
peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
print(time.process_time(), peak / (1e6 if sys.platform == "darwin" else 1e3))
"""


class Cost(NamedTuple):
    processor_s: float
    peak_mb: float
    judged: int


def rows(quick: bool = False) -> list[dict]:
    """Return the costs for the large class, each with the small class as its baseline."""
    small_size, large_size = QUICK_SIZES if quick else SIZES
    small = cost(small_size)
    large = cost(large_size)
    measures = [("processor time", "s", 12), ("peak memory", "MB", 10), ("judged", "answers", 1)]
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
        for (name, unit, max_ratio), value, baseline in zip(measures, large, small, strict=True)
    ]


def cost(size: int) -> Cost:
    with tempfile.TemporaryDirectory() as name:
        subprocess.run([sys.executable, "-c", FILL, name, str(size), str(ASSIGNMENTS)], cwd=ROOT, check=True)
        late = pathlib.Path(name, f"learner0_LATE_1000_7_{FIRST}")
        late.write_bytes(notebook())
        out = pathlib.Path(name, "out")
        command = [sys.executable, "-c", MEASURE, "grade", late, "--out", out, "--allow-unsandboxed"]
        with (out / "journal.jsonl").open("rb") as journal:
            journal.seek(0, 2)
            printed = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout
            judged = sum(", seed " in json.loads(line)[0] for line in journal)
    return Cost(*map(float, printed.split()[-2:]), judged)


def fill(name: str, size: int, assignments: int) -> None:
    """Put a term with one Canvas download per assignment on record."""
    folder = pathlib.Path(name)
    sample = folder / "sample.ipynb"
    sample.write_bytes(notebook().replace(b"counted += 1", b"counted += 2"))
    options = grade.Options(seed=7, jobs=1)
    passed, failed = (mark.verdict for mark in grade.grade([str(sample)], folder / "sample", options, max).marks)
    assert passed and failed.trace
    reader.PRISTINE.extend(map(reader.pristine_of, catalogue.lesson_modules()))
    archives = []
    for lesson in catalogue.lessons()[:assignments]:
        names = [f"learner{number}_{1000 + number}_9{number:05}_{lesson.notebook}.ipynb" for number in range(size)]
        archives.append(folder / f"{lesson.notebook}.zip")
        archives[-1].write_bytes(zipped(dict.fromkeys(names, b"")))
    roster = folder / "class.csv"
    roster.write_text("learner,id\n" + "".join(f"learner{number},{1000 + number}\n" for number in range(size)))
    with (
        mock.patch.object(grade, "Pool", lambda *_: contextlib.nullcontext(StandIn(passed, failed))),
        # The measured run never reads the old pages, so their diagrams need not be drawn.
        mock.patch("labsupport.view.cards.VerdictCard.page", lambda card, live: ""),
    ):
        grade.grade(list(map(str, archives)), folder / "out", dataclasses.replace(options, roster=roster), max)


class StandIn:
    """Replies like the pool of grading processes, without running any code."""

    def __init__(self, passed, failed) -> None:
        self._passed = passed
        self._failed = failed
        self._numbers = itertools.count()

    def run(self, orders):
        for key, order in orders.items():
            judgments = {exercise: self._judgment(exercise, "reference" in str(key)) for exercise in order.exercises}
            yield key, Reply(tuple(map(contents_of, order.files)), judgments)

    def _judgment(self, exercise: str, is_reference: bool) -> Judgment:
        number = next(self._numbers)
        verdict = self._passed if is_reference or number % 5 else self._failed
        return Judgment(dataclasses.replace(verdict, exercise=exercise, summary=f"{verdict.summary} ({number})"))


def contents_of(request: FileRequest) -> FileContents:
    if not request.member:
        return parsed(request)
    solved = ROOT / "solutions" / f"{pathlib.Path(request.path).stem}.ipynb"
    template = parsed(FileRequest(str(solved), solved.name)).notebooks[0]
    digest = hashlib.sha256(request.member.encode()).hexdigest()
    return FileContents((dataclasses.replace(template, name=request.name, digest=digest),))


@functools.cache
def parsed(request: FileRequest) -> FileContents:
    with contextlib.closing(reader.Reader()) as files, open(request.path, "rb") as file:
        return files.read(request, file)
