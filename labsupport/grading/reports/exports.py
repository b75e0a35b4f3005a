"""Write the files that go to an LMS: tables of final marks, and feedback."""

from __future__ import annotations

import collections
import dataclasses
import functools
from collections.abc import Mapping, Sequence
from pathlib import Path

from labsupport.checks.exercise import Lesson
from labsupport.grading.intake.instructor import NO_CHANGE
from labsupport.grading.intake.roster import Roster
from labsupport.grading.reports import canvas, feedback, imports, moodle, tables
from labsupport.grading.reports.stamps import Stamps
from labsupport.grading.reports.upload import Deliveries, Upload
from labsupport.grading.results import Export, Learner, Paper, Results

TERM_FILES = (canvas.COMBINED, canvas.TOTALS, canvas.full_name(canvas.COMBINED), canvas.full_name(canvas.TOTALS))


def write(
    results: Results,
    folder: Path,
    for_canvas: Upload,
    roster: Roster,
    sheets: Mapping[str, moodle.Sheet],
    delivered: Deliveries,
    names: Sequence[str],
    stamps: Stamps,
) -> Results:
    """Write the files for the LMS. Return `results` with the list of those files and any warnings added.

    Args:
        sheets: Each assignment's Moodle worksheet.
        delivered: What the LMS already has, which the tables leave out.
        names: The names of all assignments that have ever been exported.
    """
    archives = {f"feedback_{lesson.number}.zip": lesson for lesson in results.lessons}
    plans = [for_canvas, moodle.upload(results, roster, sheets, delivered)]
    for plan in plans:
        for name, rows in plan.tables.items():
            if name not in plan.unchanged or tables.read_csv(folder / name) != rows:
                tables.write_csv(folder / name, rows)
    listed = [export for plan in plans for export in plan.listed]
    for name, lesson in archives.items():
        own = _by_recipient(results, lesson)
        if count := len(own.learners):
            stamps.refresh(folder / name, own.learners, functools.partial(feedback.write, own, lesson, folder / name))
            listed.append(Export(name, f"Upload to the assignment to return the learners' pages. Files: {count}."))
    # A file from an earlier run could hold a mark that is no longer final.
    earlier = {file for name in names for file in names_for(name)}
    written = {name for plan in plans for name in plan.tables} | {export.name for export in listed}
    for name in {*TERM_FILES, *earlier} - written:
        (folder / name).unlink(missing_ok=True)
    return dataclasses.replace(
        results,
        problems=(*results.problems, *(line for plan in plans for line in plan.warnings)),
        unresolved=(*results.unresolved, *(line for plan in plans for line in plan.unresolved)),
        exports=tuple(listed),
    )


def names_for(assignment: str) -> list[str]:
    """Return the name of every file that an export of this assignment can replace or delete."""
    for_canvas = imports.file_name(assignment)
    return [for_canvas, canvas.full_name(for_canvas), f"moodle_{assignment}.csv", f"feedback_{assignment}.zip"]


def _by_recipient(results: Results, lesson: Lesson) -> Results:
    """Return one lesson's results with one entry for each feedback file.

    The LMS shows a group's file to all its members, so it leaves out the instructor's changes unless all have the same.
    """
    recipients: dict[str, list[tuple[Learner, Paper]]] = collections.defaultdict(list)
    for learner, paper in results.papers(lesson):
        if reply := next((file.reply for file in paper.files if file.reply), ""):
            recipients[reply].append((learner, paper))
    learners = []
    for members in recipients.values():
        if final := [paper for _, paper in members if paper.is_final]:
            is_common = all(paper.changes == final[0].changes for _, paper in members)
            name = "; ".join(learner.name for learner, _ in members)
            learners.append(Learner(name, "", (final[0] if is_common else _without_changes(final[0]),)))
    return dataclasses.replace(results, learners=tuple(learners))


def _without_changes(paper: Paper) -> Paper:
    marks = tuple(dataclasses.replace(mark, change=NO_CHANGE) for mark in paper.marks)
    parts = tuple(map(_without_changes, paper.parts))
    return dataclasses.replace(paper, marks=marks, parts=parts, change=NO_CHANGE, is_settled=True)
