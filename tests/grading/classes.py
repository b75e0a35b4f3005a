"""Helpers that grade the corpus's small course and find any sandbox processes left behind."""

from __future__ import annotations

import os
import pathlib
import sys

import psutil

from labsupport.instructor.grading import grade
from labsupport.processes import orphans, reaper

CORPUS = pathlib.Path(__file__).parent / "corpus"
# The corpus's modules are imported as top-level modules, both here and in the grading processes.
sys.path.insert(0, str(CORPUS))
os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [str(CORPUS), os.environ.get("PYTHONPATH")]))

from grading_course import RIGHT  # noqa: E402

WAITING = RIGHT | {"99.4": RIGHT["99.4"].replace("max(replies)", "(await asyncio.sleep(0.1)) or max(replies)")}


def options(**more) -> grade.Options:
    return grade.Options(**{"modules": ("grading_course",), "seed": 7, "jobs": 1, **more})


def graded(places, out, **more):
    return grade.grade([str(place) for place in places], out, options(**more), lambda done, of: None)


def outcomes(learner) -> dict[str, str]:
    return {one.exercise.id: one.verdict.outcome.value for paper in learner.papers for one in paper.marks}


def sandboxed() -> list[int]:
    """Return the PIDs of the sandbox processes that descend from this process."""
    mark = orphans.env({})[reaper.MARKER]
    found = []
    for process in psutil.process_iter(["cmdline", "environ"]):
        ours = mark in (process.info["environ"] or {}).get(reaper.MARKER, "")
        if ours and "labsupport.instructor.grading.sandbox.zygote" in (process.info["cmdline"] or []):
            found.append(process.pid)
    return found
