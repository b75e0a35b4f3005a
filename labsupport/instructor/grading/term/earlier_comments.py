"""List the comments that may be in Moodle from the grader, including those of releases that did not record them."""

from __future__ import annotations

import re
from collections.abc import Collection
from pathlib import Path

from labsupport.instructor.grading.collect import Notebook
from labsupport.instructor.grading.gradebook import NOTHING_SUBMITTED, Filed, Folder
from labsupport.instructor.grading.intake.spreadsheets import number
from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.instructor.grading.reports import canvas, comments, moodle, tables
from labsupport.instructor.grading.reports.comments import Comment
from labsupport.instructor.grading.results import Results
from labsupport.instructor.grading.term.ledger import Ledger, Row
from labsupport.instructor.grading.verdicts import Verdicts
from labsupport.node.verdict import Outcome, Verdict


def adopt_exports(ledger: Ledger, results: Results, out: Path) -> None:
    """Add the comments and totals in the tables of a release that did not record them, before they are rewritten."""
    if ledger.has_deliveries:
        return
    ledger.has_deliveries = True
    for row in tables.read_csv(out / canvas.TOTALS)[2:]:
        if (total := number(row[-1])) is not None:
            ledger.totals[row[1] or row[0]] = (total,)
    for assignment in results.lessons:
        rows = tables.read_csv(out / moodle.file_name(assignment.name))
        cells = [(row, cell) for row in rows for cell in row if comments.VERDICT_LINE.match(cell)]
        by_number = {re.sub(r"\D", "", row[0]): cell for row, cell in cells}
        by_name = {row[1]: cell for row, cell in cells}
        for learner, paper in results.papers(assignment):
            participant = next((file.lms.id for file in paper.files if file.lms and not file.is_shared), "")
            if cell := (participant and by_number.get(participant)) or by_name.get(learner.name):
                ledger.remember_comment(learner.name, assignment.name, comments.of_earlier_release(cell))


def known(ledger: Ledger, filed: Filed, verdicts: Verdicts, assignments: Collection[str]) -> moodle.KnownComments:
    """Return the comments that the grader may have exported for these assignments."""
    found = {}
    for assignment, folders in (pair for pair in filed.folders if pair[0].name in assignments):
        for owner in filed.owners:
            row = ledger.rows.get(owner.name, {}).get(assignment.name, Row())
            lines = _verdict_lines(assignment, folders.get(owner, Folder()), verdicts)
            found[owner.name, assignment.name] = (lines, *row.comments)
    return found


def _verdict_lines(assignment: Assignment, folder: Folder, verdicts: Verdicts) -> Comment:
    """Return the lines that an earlier release would have exported for any version of a learner's work."""
    found = [(one, Verdict(one, Outcome.NOT_STARTED, NOTHING_SUBMITTED)) for one in assignment.ids]
    found += [
        (answer.exercise, verdicts.judged(one, answer, assignment.rules.seed_failures, assignment.rules.partial)[0])
        for one in folder.submissions
        if isinstance(one, Notebook)
        for answer in one.exercises
        if answer.exercise in assignment.ids
    ]
    return Comment(lines=tuple(comments.verdict_line(*pair) for pair in found))
