"""Build LMS downloads and class lists, and run ``grade`` on them without a sandbox.

These tests cover which learner a mark belongs to and where it is exported. The notebooks are therefore parsed in the
test's own process, and an answer passes unless it is marked as wrong. No check runs.
"""

from __future__ import annotations

import contextlib
import csv
import dataclasses
import functools
import io
import json
import os
import tarfile
import zipfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any
from unittest import mock

from labsupport import cli
from labsupport.instructor.edition import release
from labsupport.instructor.grading import grade
from labsupport.instructor.grading.execution.orders import Code, Judgment, Order, Reply
from labsupport.instructor.grading.results import Results
from labsupport.instructor.grading.sandbox import sandbox
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.submissions import reader, records
from tests.support import given

MODULES = tuple(catalogue.lesson_modules()[:2])
FIRST = "00_start_here.ipynb"
SECOND = "01_why_distributed.ipynb"
OUTCOMES = {"WRONG_ANSWER": Outcome.FAIL, "NO_VERDICT": Outcome.UNKNOWN, "RARE_BUG": Outcome.FAIL}
HEADER = "learner,lesson,points,late,comment,belongs_to,due,submitted,mark,accept\n"
COURSE = "this version"
SUMMARY = "got <b> & more;=1+1"


@functools.cache
def notebook(name: str = FIRST, first_answer: str = "", version: int = 0) -> bytes:
    """Return a solved notebook. With a key of `OUTCOMES` as `first_answer`, its first exercise has that outcome."""
    whole = json.loads((release.SOLUTIONS / name).read_text("utf-8"))
    cells = [cell for cell in whole["cells"] if {"exercise", "check"} & set(cell["metadata"].get("tags", ()))]
    if first_answer:
        cells[0]["source"] = "".join(cells[0]["source"]) + f"\n{first_answer} = True\n"
    return json.dumps({**whole, "cells": cells, "metadata": {"version": version}}).encode()


RIGHT = notebook()  # 5 points
PARTLY = notebook(first_answer="WRONG_ANSWER")  # 3 points
UNJUDGED = notebook(first_answer="NO_VERDICT")
RIGHT_SECOND = notebook(SECOND)  # 10 points
UNTOUCHED = given.path(f"lessons/{FIRST}").read_bytes()


class InProcessPool(contextlib.nullcontext):
    """A stand-in for the pool of grading processes."""

    def __init__(self, machine: object, jobs: int) -> None:
        super().__init__(self)

    def run(self, orders: Mapping[Any, Order]) -> Iterator[tuple[Any, Reply]]:
        with contextlib.closing(reader.Reader()) as files:
            for key, order in orders.items():
                contents = []
                for request in order.files:
                    with open(request.path, "rb") as file:
                        contents.append(files.read(request, file))
                judgments = {exercise: _judgment(exercise, code) for exercise, code in order.exercises.items()}
                yield key, records.loads(Reply, records.dumps(Reply(tuple(contents), judgments)))


def _judgment(exercise: str, code: Code) -> Judgment:
    outcome = next((outcome for word, outcome in OUTCOMES.items() if word in str(code.parts)), Outcome.PASS)
    return Judgment(Verdict(exercise, outcome, SUMMARY), passes_default_seed="RARE_BUG" in str(code.parts))


_parser = functools.cache(cli._parser)
_load_lessons = functools.cache(reader.load_lessons)


@functools.cache
def _lessons(modules: tuple[str, ...]) -> list[Any]:
    return [reader.pristine_of(module) for module in modules]


@dataclasses.dataclass(frozen=True)
class Run:
    """One run of the command."""

    status: int
    results: Results
    out: Path
    printed: str

    @property
    def points(self) -> dict[str, float]:
        """The points of each learner whose marks are all decided."""
        return {learner.name: learner.points for learner in self.results.learners if not learner.open}

    def rows(self, name: str) -> list[list[str]]:
        with (self.out / name).open(encoding="utf-8-sig", newline="") as file:
            return list(csv.reader(file))

    def column(self, title: str = "lesson 00") -> dict[str, str]:
        """Return one column of grades.csv, by learner."""
        header, *rows = self.rows("grades.csv")
        return {row[0]: row[header.index(title)] for row in rows} if title in header else {}

    def canvas(self, name: str = "canvas_00.csv") -> dict[str, str]:
        """Return the last mark of each row in a table for Canvas, by ID or else by name."""
        return {row[1] or row[0]: row[-1] for row in self.rows(name)[2:]} if (self.out / name).exists() else {}

    def moodle(self, column: str = "Grade", name: str = "moodle_00.csv") -> dict[str, str]:
        """Return one column of a table for Moodle, by identifier."""
        header, *rows = self.rows(name)
        return {row[0]: row[header.index(column)] for row in rows}

    def feedback(self) -> dict[str, bytes]:
        with zipfile.ZipFile(self.out / "feedback_00.zip") as archive:
            return {name: archive.read(name) for name in archive.namelist()}


def zipped(files: Mapping[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for name, data in files.items():
            archive.writestr(name, data)
    return buffer.getvalue()


def tarred(files: Mapping[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w:gz") as archive:
        for name, data in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))
    return buffer.getvalue()


def run(
    folder: Path,
    files: Mapping[str, bytes],
    *flags: str,
    listed: str = "",
    changes: str = "",
    place: str | None = "",
    modules: tuple[str, ...] = MODULES,
) -> Run:
    """Write the files into a folder of submissions, and grade that folder or the `place` inside it.

    With None as `place`, the command names no submissions.
    """
    for name, data in files.items():
        (folder / "in" / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / "in" / name).write_bytes(data)
    out = folder / "out"
    out.mkdir(parents=True, exist_ok=True)
    if changes:
        (out / "changes.csv").write_text(changes, "utf-8")
    if listed:
        (folder / "class.csv").write_text(listed, "utf-8")
        flags = (*flags, "--class", str(folder / "class.csv"))
    places = [] if place is None else [str(folder / "in" / place)]
    arguments = _parser().parse_args(["grade", *places, "--out", str(out), *flags])
    arguments.modules = modules
    printed = io.StringIO()

    with (
        mock.patch.object(grade, "Pool", InProcessPool),
        mock.patch.object(grade, "_show", wraps=grade._show) as show,
        mock.patch.object(reader, "PRISTINE", _lessons(modules)),
        mock.patch.object(grade, "load_lessons", _load_lessons),
        mock.patch.object(grade, "fingerprint", lambda modules: COURSE),
        mock.patch.object(sandbox, "weaknesses", list),
        mock.patch.dict(os.environ),
        contextlib.redirect_stdout(printed),
    ):
        status = grade.main(arguments)
    return Run(status, show.call_args.args[0], out, printed.getvalue())
