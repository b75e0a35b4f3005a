"""Build the tables for the offline grading worksheet of a Moodle assignment.

Moodle finds the columns by their headers in the instructor's language, and a learner by the participant number, which
is different in each assignment. It silently skips a mark above the assignment's maximum, and it stores the feedback
comment as HTML. A download shows neither the language, the maximum nor whether a number is a group's, so only the
assignment's own worksheet is filled in.

An upload replaces the mark and the comment of each row, unless Moodle's have changed since the time that the row
states. So a table has only the rows that differ from the worksheet, and each keeps the worksheet's time. An empty
comment would erase Moodle's, so a comment that was typed there is repeated, or the whole column is left out.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import re
import types
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from labsupport.checks.exercise import Lesson
from labsupport.instructor.grading import dates
from labsupport.instructor.grading.intake.lms_names import LmsName, System
from labsupport.instructor.grading.intake.roster import Entry, Roster, Worksheet
from labsupport.instructor.grading.intake.spreadsheets import number
from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.instructor.grading.reports import comments
from labsupport.instructor.grading.reports.tables import as_text
from labsupport.instructor.grading.reports.upload import Import, Upload, named, some
from labsupport.instructor.grading.results import Difference, Paper, Results
from labsupport.submissions.reasons import Kind, Reason

ENGLISH_HEADER = ("Identifier", "Full name", "Grade", "Maximum Grade", "Last modified (grade)", "Feedback comments")
ENGLISH = Worksheet(
    "Participant ", name_column=1, grade_column=2, modified_column=4, feedback_column=5, maximum=None, uses_scale=False
)
NEVER = "-"  # With this time of the last change, Moodle imports a row only if the learner has not been graded yet.
# Moodle 5.3 skips a grade that PHP takes for false. Every version stores five decimals, and displays this as 0.00.
ZERO = "0.00001"

KnownComments = Mapping[tuple[str, str], Sequence[comments.Comment]]  # The key is a learner's name and an assignment's.


class Sheet(NamedTuple):
    """An assignment's own worksheet, and the rows of each learner in it, by the learner's name in the results.

    Attributes:
        zone, date_order: How to read its times.
        unlisted: The rows of the learners who are only in an earlier worksheet, such as another section's.
    """

    roster: Roster
    entries: Mapping[str, Sequence[Entry]]
    zone: datetime.tzinfo | None = None
    date_order: str = ""
    unlisted: Mapping[str, Sequence[Entry]] = types.MappingProxyType({})


def worksheets(results: Results, known: Sequence[tuple[Roster, Collection[str]]]) -> dict[str, Sheet]:
    """Return the latest worksheet of each assignment that has one.

    Participant numbers identify it. Groups and plain folders have none, so they use the worksheet that came with them.

    Args:
        known: The worksheets, the latest first, each with the IDs of the downloads that it came with.
    """
    found: dict[str, Sheet] = {}
    papers = [(one, paper) for one in results.learners for paper in one.papers if not paper.is_stray]
    numbers = [(one, paper.lesson.name, lms.id) for one, paper in papers if (lms := _moodle_name(paper)) and one.listed]
    individual = {name for _, name, _ in numbers}
    for roster, sources in known:
        entries = {one.name: list(filter(None, map(roster.counterpart, one.listed))) for one in results.learners}
        numbered = {name for one, name, own in numbers if any(entry.id == own for entry in entries[one.name])}
        beside = {paper.lesson.name for _, paper in papers if any(file.source in sources for file in paper.files)}
        for name in numbered or beside - individual:
            latest = found.setdefault(name, Sheet(roster, entries))
            if roster.header == latest.roster.header:
                missing = {learner: own for learner, own in entries.items() if own and not latest.entries[learner]}
                found[name] = latest._replace(unlisted=missing | dict(latest.unlisted))
    return found


def file_name(assignment: str) -> str:
    """Return the name of the CSV file with one assignment's marks for Moodle."""
    return f"moodle_{assignment}.csv"


def upload(results: Results, sheets: Mapping[str, Sheet], given: Roster | None, known: KnownComments) -> Upload:
    """Return a file for each assignment that has a worksheet. Only the one for the worksheet `given` is written."""
    plan = Upload("Moodle")
    destinations = {lesson.name: _destinations(results, lesson, sheets) for lesson in results.lessons}
    for lesson in (one for one in results.lessons if one.name in sheets):
        sheet = sheets[lesson.name]
        is_given = sheet.roster is given
        notes = plan if is_given else Upload("Moodle")  # The problems of an earlier worksheet were reported with it.
        layout, _ = _layout(sheet.roster)
        if problem := _unusable(layout) or _shared_assignment(lesson.name, destinations):
            notes.unresolved.append(f"No marks for {named(lesson.number)} were exported to Moodle: {problem}")
        elif (factor := notes.factor(lesson, layout.maximum)) is not None:
            plan.imports.append(_import(results, lesson, sheet, factor, known, is_given, notes))
    if given and not any(sheet.roster is given for sheet in sheets.values()) and results.lessons:
        plan.warnings.append(
            "The worksheet fits no assignment that has submissions, so no table for Moodle was written. "
            "Each assignment has its own grading worksheet."
        )
    return plan


def _layout(roster: Roster) -> tuple[Worksheet, list[str]]:
    """Return the column layout and the header row of the tables for Moodle.

    If required columns were deleted from an English worksheet, they are restored.
    """
    sheet = roster.worksheet
    assert sheet is not None
    if sheet.prefix == ENGLISH.prefix and sheet.modified_column is None and not sheet.uses_scale:
        return dataclasses.replace(ENGLISH, maximum=sheet.maximum), list(ENGLISH_HEADER)
    return sheet, list(roster.header)


def _moodle_name(paper: Paper) -> LmsName | None:
    return next((file.lms for file in paper.files if file.system is System.MOODLE and not file.is_shared), None)


def _unusable(layout: Worksheet) -> str:
    if layout.uses_scale:
        return "the assignment is graded on a scale. Set its grade type to points, and download the worksheet again."
    if layout.grade_column is None or layout.modified_column is None:
        return (
            'the worksheet lacks the column "Grade" or "Last modified (grade)", which Moodle requires. '
            "Pass the worksheet as Moodle wrote it."
        )
    return ""


def _destinations(results: Results, lesson: Lesson, sheets: Mapping[str, Sheet]) -> set[object]:
    """Return values that two lessons have in common only if they were submitted to one assignment in Moodle."""
    papers = [paper for _, paper in results.papers(lesson) if not paper.is_stray]
    found: set[object] = {(paper.files[0].export, lms.id) for paper in papers if (lms := _moodle_name(paper))}
    return found | {id(sheets[lesson.number].roster)} if lesson.number in sheets else found


def _shared_assignment(name: str, destinations: Mapping[str, set[object]]) -> str:
    """Return an error message if this lesson and another would be uploaded to the same Moodle assignment, or else "".

    One lesson's marks would then overwrite the other's.
    """
    others = [other for other, theirs in destinations.items() if other != name and theirs & destinations[name]]
    if not others:
        return ""
    return (
        f"the table for {named(others[0])} would go to the same assignment, which holds only one mark. "
        "Choose the assignment's lesson with --lesson, or combine the lessons into one assignment in term.toml."
    )


def _import(
    results: Results,
    lesson: Assignment,
    sheet: Sheet,
    factor: float,
    known: KnownComments,
    is_given: bool,
    plan: Upload,
) -> Import:
    """Return one assignment's file, and explain in `plan` why a mark is not in it."""
    layout, header = _layout(sheet.roster)
    rows = []
    updates: dict[str, comments.Update] = {}
    too_high = []
    display_error = _display_error(sheet.roster)
    for learner, paper in results.papers(lesson):
        if paper.is_final and paper.exported_points > lesson.points:
            too_high.append(learner.name)
            plan.refused.add((learner.name, lesson.name))
        elif paper.is_final:
            for entry in sheet.entries[learner.name] or sheet.unlisted.get(learner.name, ()):
                row, update = _row(
                    sheet, entry, learner.name, paper, factor, known.get((learner.name, lesson.name), ())
                )
                row.display_error = display_error
                row.is_listed = bool(sheet.entries[learner.name])
                rows.append(row)
                updates[row.key] = update
    if too_high:
        plan.unresolved.append(Reason(Kind.ABOVE_MAXIMUM, name=named(lesson.number), learners=some(too_high)))
    listed = [row for row in rows if row.is_listed]
    if lacking := [row.person for row in listed if updates[row.key].lacks_words and number(row.shown) == row.new]:
        plan.warnings.append(
            f"These learners keep the comment on {named(lesson.number)} that was typed in Moodle, so your comments "
            f"from the review are only in their feedback files: {some(lacking)}."
        )

    def render(chosen: Sequence[Difference]) -> list[list[str]]:
        table = [header, *(row.cells for row in chosen)]
        column = layout.feedback_column
        if column is not None and chosen and all(updates[row.key].is_untouched for row in chosen):
            return [[*row[:column], *row[column + 1 :]] for row in table]
        return table

    def advice(count: int) -> str:
        text = f"Upload it ({count} {'row' if count == 1 else 'rows'}) as the assignment's grading worksheet."
        written = [row for row in rows if row.is_written]
        rewritten = [row.person for row in written if updates[row.key].is_typed]
        if rewritten and render(written)[0] == header:
            text += (
                f" It keeps the text of a comment that was typed in Moodle, but not its formatting: {some(rewritten)}."
            )
        return text

    absent = {learner.name for learner in results.learners if learner.listed and not sheet.entries[learner.name]}
    exported = plan.without_repeats(rows)
    file = file_name(lesson.name)
    return Import(lesson.name, file, is_given, exported, render, advice, skips_stale_rows=True, absent=absent)


def _display_error(roster: Roster) -> float:
    """Return how far a worksheet's marks can be from the exported ones, which have two decimals.

    Moodle prints the marks and the maximum with the grade item's decimals. A spreadsheet drops trailing zeros, so the
    cell with the most decimals counts.
    """
    assert roster.worksheet is not None
    column = roster.worksheet.grade_column
    if column is None:
        return 0.0
    cells = [entry.row.cell(position) for entry in roster.entries for position in (column, column + 1)]
    decimals = max(map(len, re.findall(r"[.,](\d+)", " ".join(cells))), default=0)
    return 0.5 * 10.0**-decimals if decimals < 2 else 0.0


def _row(
    sheet: Sheet, entry: Entry, learner: str, paper: Paper, factor: float, known: Sequence[comments.Comment]
) -> tuple[Difference, comments.Update]:
    """Return a row of the worksheet with the mark and the comment filled in."""
    own = sheet.roster.worksheet
    assert own is not None
    layout, header = _layout(sheet.roster)
    identifier = entry.row.cell(0)
    cells = [identifier, as_text(entry.name), "", f"{paper.lesson.points * factor:.2f}", "", ""]
    if layout is own:
        # One column can hold text that the learner typed, which a spreadsheet might run as a formula. Every cell except
        # the identifier is therefore escaped. This does not affect the import, because Moodle ignores those cells.
        others = (entry.row.cell(column) for column in range(1, len(header)))
        cells = [identifier, *(cell if cell == "-" else as_text(cell) for cell in others)]
    typed = entry.row.cell(own.feedback_column)
    update = comments.update(typed, comments.of(paper), known)
    mark = f"{paper.exported_points * factor:.2f}"
    values = {
        layout.grade_column: mark if float(mark) else ZERO,
        layout.modified_column: _stamp(sheet, entry) if layout is own else NEVER,
        layout.feedback_column: update.markup,
    }
    cells = [values.get(position, cell) for position, cell in enumerate(cells)]
    shown = entry.row.cell(own.grade_column)
    row = Difference(learner, entry.name, paper.lesson.name, paper.exported_points, factor, "", cells, paper)
    row.shown = "" if number(shown) is None else shown
    row.needs_comment = update.is_needed and own.feedback_column is not None
    row.explained = comments.explained_mark(typed, known)
    return row, update


def _stamp(sheet: Sheet, entry: Entry) -> str:
    """Return the time at which the worksheet shows a row as last changed. Moodle skips a row that has changed since.

    Moodle reads neither a translated date nor the instructor's own time zone, so the time is converted to ISO 8601. The
    submission counts as a change, so that the stamp is also right for a row that has no mark yet.
    """
    assert sheet.roster.worksheet is not None
    times = []
    for text in (entry.row.cell(sheet.roster.worksheet.modified_column), sheet.roster.submitted(entry)):
        with contextlib.suppress(ValueError):
            if text.strip("-"):
                time = dates.moment(text, sheet.zone or datetime.timezone.utc, sheet.date_order, earliest=True)
                times.append(time.replace(fold=1))
    if not times:
        return as_text(entry.row.cell(sheet.roster.worksheet.modified_column).strip("-")) or NEVER
    return (max(times) if sheet.zone else max(times).replace(tzinfo=None)).isoformat()
