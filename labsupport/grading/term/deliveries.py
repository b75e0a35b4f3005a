"""Record the comments and totals that go to an LMS, and tell the exports what the LMS already has."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from labsupport.grading import records
from labsupport.grading.collect import Notebook
from labsupport.grading.gradebook import NOTHING_SUBMITTED, Filed, Folder
from labsupport.grading.intake.lms_names import System
from labsupport.grading.intake.roster import Roster
from labsupport.grading.intake.spreadsheets import number
from labsupport.grading.policy.rules import Assignment
from labsupport.grading.reports import canvas, comments, moodle, tables
from labsupport.grading.reports.comments import Comment
from labsupport.grading.reports.upload import Delivered, some
from labsupport.grading.results import Learner, Paper, Results
from labsupport.grading.term.ledger import ROUNDING, Ledger, Row
from labsupport.grading.term.selection import ALL, Selection
from labsupport.grading.term.submitted import short_hash
from labsupport.grading.verdicts import Verdicts
from labsupport.node.verdict import Outcome, Verdict


def adopt_earlier_exports(ledger: Ledger, results: Results, out: Path) -> None:
    """Add the comments and totals in the tables of a release that did not record them, before they are rewritten."""
    if ledger.has_deliveries:
        return
    ledger.has_deliveries = True
    for row in tables.read_csv(out / canvas.TOTALS)[2:]:
        if (total := number(row[-1])) is not None:
            ledger.totals[row[1] or row[0]] = (total,)
    for assignment in results.lessons:
        rows = tables.read_csv(out / moodle.file_name(assignment))
        cells = [(row, cell) for row in rows for cell in row if comments.VERDICT_LINE.match(cell)]
        by_number = {re.sub(r"\D", "", row[0]): cell for row, cell in cells}
        by_name = {row[1]: cell for row, cell in cells}
        for learner, paper in results.papers(assignment):
            participant = next((file.lms.id for file in paper.files if file.lms and not file.is_shared), "")
            if cell := (participant and by_number.get(participant)) or by_name.get(learner.name):
                _remember(ledger, learner, paper, comments.of_earlier_release(cell))


def _remember(ledger: Ledger, learner: Learner, paper: Paper, comment: Comment) -> None:
    rows = ledger.rows[learner.name]
    row = rows[paper.lesson.name]
    if row.comments[-1:] != (comment,):
        others = [one for one in row.comments if one != comment]
        rows[paper.lesson.name] = records.replace(row, comments=(*others, comment))


def of_marks(
    ledger: Ledger,
    previous: Mapping[str, Mapping[str, Row]],
    results: Results,
    filed: Filed,
    verdicts: Verdicts,
    sheets: Mapping[str, moodle.Sheet],
) -> dict[tuple[str, str], Delivered]:
    """Record the comments on the final marks. Return what the LMS has of each mark, by learner and assignment.

    Args:
        previous: The ledger's rows before this run's marks were entered.
    """
    found = {}
    for assignment, folders in filed.folders:
        by_name = {owner.name: folder for owner, folder in folders.items()}
        papers = results.papers(assignment)
        is_for_moodle = assignment.name in sheets or any(
            file.system is System.MOODLE for _, paper in papers for file in paper.files
        )
        for learner, paper in papers:
            if not paper.is_final:
                continue
            earlier = []
            if is_for_moodle:
                _remember(ledger, learner, paper, comments.of(paper))
                earlier.append(_verdict_lines(assignment, by_name.get(learner.name, Folder()), verdicts))
            row = ledger.rows[learner.name][assignment.name]
            delivered = Delivered(row.is_in_lms, (*earlier, *row.comments))
            if is_for_moodle:
                row = _with_offer(row, sheets.get(assignment.name), learner, paper, delivered)
                ledger.rows[learner.name][assignment.name] = row
            old = previous.get(learner.name, {}).get(assignment.name, Row())
            found[learner.name, assignment.name] = delivered._replace(
                is_revised=len(row.offered) > 1,
                is_repeated=old.exported[-1:] == row.exported[-1:],
                is_replacing=not set(row.overwritten) <= set(old.overwritten),
            )
    return found


def _with_offer(row: Row, sheet: moodle.Sheet | None, learner: Learner, paper: Paper, delivered: Delivered) -> Row:
    """Return a row that records this run's export to Moodle. It forgets those that a later worksheet accounts for."""
    time = moodle.last_modified(sheet, learner)
    offered = row.offered if time == row.offered_at else ()
    if moodle.needs_row(sheet, learner, paper, delivered):
        if row.offered_at is None and len(row.exported) > 1:
            offered = ("",)  # An earlier release has exported another mark, perhaps from this worksheet.
        offered = tuple(dict.fromkeys([*offered, short_hash(repr(row.comments[-1]))]))
    return records.replace(row, offered_at=time, offered=offered)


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


def of_totals(
    ledger: Ledger, results: Results, roster: Roster, accepted: Selection
) -> tuple[dict[tuple[str, str], Delivered], list[str]]:
    """Record the term totals. Return what Canvas has of each, and a warning if some were typed there."""
    found = {}
    typed = []
    column = canvas.totals_column(roster)
    for learner in results.learners if results.has_totals and not roster.worksheet else ():
        if learner.percent is None:
            continue
        key = learner.id or learner.name
        known = ledger.totals.get(key, ())
        shown = next((number(entry.row.cell(column.position)) for entry in learner.listed), None)
        delivered = Delivered(is_repeated=known[-1:] == (learner.percent,))
        if shown is not None and accepted.includes(learner.name, ALL) and shown not in known:
            known = (shown, *known)
            delivered = Delivered(is_replacing=True)
        ledger.totals[key] = known = (*(one for one in known if one != learner.percent), learner.percent)
        if shown is not None and all(abs(shown - one) > ROUNDING for one in known):
            typed.append(learner.name)
            delivered = Delivered(is_typed=True)
        elif shown == learner.percent:
            delivered = Delivered(has_mark=True)
        found[learner.name, canvas.TOTALS] = delivered
    warning = (
        f"These learners keep the term total that was entered in Canvas: {some(typed)}. "
        "To replace it, pass --accept with the learner's name."
    )
    return found, [warning] if typed else []
