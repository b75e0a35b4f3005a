"""Tell which of a learner's versions of a lesson have the same answer, and name the versions.

A version is a file's contents, so merely saving a notebook again makes a new one. An answer is what the instructor
reads for one exercise, together with its result.
"""

from __future__ import annotations

import datetime
from collections.abc import Hashable, Sequence

from labsupport.instructor.grading.collect import Notebook
from labsupport.instructor.grading.decisions import ANOTHER_VERSION, Version
from labsupport.instructor.grading.results import Mark
from labsupport.node.verdict import Outcome
from labsupport.submissions import written
from labsupport.submissions.assemble import Assembled


def label(labels: Sequence[str], work: str) -> str:
    """Return a version's name in changes.csv and submissions.csv, or an empty string if it has none."""
    return f"v{labels.index(work) + 1}" if work in labels else ""


def compared(
    notebooks: Sequence[Notebook], judged: Sequence[Sequence[tuple[Assembled, Mark]]], zone: datetime.tzinfo | None
) -> dict[str, dict[str, Version]]:
    """Return the answers by exercise and version. `judged` has each notebook's answers with their marks."""
    found: dict[str, dict[str, Version]] = {}
    numbers: dict[Hashable, int] = {}
    for notebook, name, answers in zip(notebooks, _names(notebooks, zone), judged, strict=True):
        for answer, mark in answers:
            number = numbers.setdefault(_contents(notebook, answer, mark), len(numbers)) if len(notebooks) > 1 else 0
            found.setdefault(answer.exercise, {})[notebook.hand_in.work] = Version(number, mark.earned, name)
    return found


def _contents(notebook: Notebook, answer: Assembled, mark: Mark) -> Hashable:
    """Return a value that is equal for two answers only if everything that the review shows of them is the same."""
    is_only_in_file = not (answer.code or mark.written) and mark.verdict.outcome is not Outcome.NOT_STARTED
    if is_only_in_file or answer.code.endswith(written.CUT):
        return notebook.hand_in.work
    attempts = (answer.code, answer.in_test_cell, *(one.code for one in answer.alternatives))
    cells = mark.written.digest if mark.written else ""
    return attempts, tuple(sorted(answer.files.items())), cells, mark.verdict.outcome, mark.earned, bool(mark.review)


def _names(notebooks: Sequence[Notebook], zone: datetime.tzinfo | None) -> list[str]:
    """Return what a comment calls each version. It has the time of day only if that tells two versions apart."""
    if len(notebooks) == 1:
        return [ANOTHER_VERSION]
    times = [one.hand_in.time and one.hand_in.time.astimezone(zone or one.hand_in.time.tzinfo) for one in notebooks]
    days = [time.date() for time in times if time]
    names = []
    for time in times:
        if time is None or times.count(time) > 1:
            names.append(ANOTHER_VERSION)
        else:
            time_of_day = f" at {time:%H:%M}" if days.count(time.date()) > 1 else ""
            names.append(f"your version of {time.day} {time:%B}{time_of_day}")
    return names
