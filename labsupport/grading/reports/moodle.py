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

import collections
import contextlib
import dataclasses
import datetime
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from labsupport.checks.exercise import Lesson
from labsupport.grading import dates
from labsupport.grading.intake.lms_names import LmsName, System
from labsupport.grading.intake.roster import Entry, Roster, Worksheet
from labsupport.grading.intake.spreadsheets import number
from labsupport.grading.reasons import Kind, Reason
from labsupport.grading.reports import comments
from labsupport.grading.reports.tables import as_text
from labsupport.grading.reports.upload import Delivered, Deliveries, LmsMark, Upload, named, some
from labsupport.grading.results import Export, Learner, Paper, Results

ENGLISH_HEADER = ("Identifier", "Full name", "Grade", "Maximum Grade", "Last modified (grade)", "Feedback comments")
ENGLISH = Worksheet(
    "Participant ", name_column=1, grade_column=2, modified_column=4, feedback_column=5, maximum=None, uses_scale=False
)
NO_WORKSHEET = (
    "No table for Moodle was written for {name}, because that needs the assignment's grading worksheet. Download it, "
    "and grade the submissions again with it in --class. If your Moodle has no offline grading worksheets, copy the "
    "marks from grades.csv."
)
OUTDATED = (
    "The file for {name} is ready for a first upload. "
    "If you have already uploaded marks since you last passed a fresh worksheet, Moodle will skip the changed rows "
    "as out of date: {learners}. In that case, download the assignment's grading worksheet and pass it with --class."
)
NEVER = "-"  # With this time of the last change, Moodle imports a row only if the learner has not been graded yet.


class _Line(NamedTuple):
    """One learner's row in the table for Moodle, before the mark is filled in.

    Attributes:
        present: The mark in Moodle, if it needs no change.
    """

    name: str
    cells: list[str]
    paper: Paper
    update: comments.Update
    stamp: str = NEVER
    present: float | None = None


class Sheet(NamedTuple):
    """An assignment's own worksheet, and the rows of each learner in it, by the learner's name in the results.

    Attributes:
        zone, date_order: How to read its times.
    """

    roster: Roster
    entries: Mapping[str, Sequence[Entry]]
    zone: datetime.tzinfo | None = None
    date_order: str = ""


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
            found.setdefault(name, Sheet(roster, entries))
    return found


def present_marks(results: Results, sheets: Mapping[str, Sheet]) -> dict[tuple[str, str], LmsMark]:
    """Return the marks in the worksheets that an upload would replace, by learner and assignment."""
    found = {}
    for learner in results.learners:
        for paper in learner.papers:
            sheet = sheets.get(paper.lesson.name)
            if sheet and (layout := sheet.roster.worksheet) and (paper.files or paper.change):
                for entry in filter(None, map(sheet.roster.counterpart, learner.listed)):
                    text = entry.row.cell(layout.grade_column)
                    if number(text) is not None:
                        found[learner.name, paper.lesson.name] = LmsMark(
                            "Moodle",
                            text,
                            number(text),
                            layout.maximum,
                            source=f"{text} {entry.row.cell(layout.modified_column)}",
                            comment=entry.row.cell(layout.feedback_column),
                        )
    return found


def last_modified(sheet: Sheet | None, learner: Learner) -> str:
    """Return a learner's cells in the worksheet's column "Last modified (grade)", which every upload changes."""
    if not sheet or not (layout := sheet.roster.worksheet):
        return ""
    return " ".join(entry.row.cell(layout.modified_column) for entry in sheet.entries[learner.name])


def needs_row(sheet: Sheet | None, learner: Learner, paper: Paper, delivered: Delivered) -> bool:
    """Return whether a final mark or its comment differs from the one in the worksheet."""
    if not sheet or not (layout := sheet.roster.worksheet):
        return True
    differences = (_difference(entry, layout, paper, delivered) for entry in sheet.entries[learner.name])
    return any(
        present is None or (layout.feedback_column is not None and update.is_needed) for present, update in differences
    )


def _difference(
    entry: Entry, layout: Worksheet, paper: Paper, delivered: Delivered
) -> tuple[float | None, comments.Update]:
    """Return the mark in a worksheet's row if it needs no change, and the update of its comment."""
    is_current = delivered.has_mark or not (paper.files or paper.change)
    update = comments.update(entry.row.cell(layout.feedback_column), comments.of(paper), delivered.comments)
    return number(entry.row.cell(layout.grade_column)) if is_current else None, update


def file_name(lesson: Lesson) -> str:
    """Return the name of the CSV file with one lesson's marks for Moodle."""
    return f"moodle_{lesson.number}.csv"


def upload(results: Results, roster: Roster, sheets: Mapping[str, Sheet], delivered: Deliveries) -> Upload:
    """Build the tables of marks to upload to Moodle, one per lesson."""
    plan = Upload()
    is_used = roster.worksheet is not None or any(
        file.system is System.MOODLE for one in results.learners for paper in one.papers for file in paper.files
    )
    from_any_lms = any(file.lms for learner in results.learners for paper in learner.papers for file in paper.files)
    destinations = {lesson.name: _destinations(results, lesson, sheets) for lesson in results.lessons}
    # No submission identifies the worksheet of an assignment whose marks come from a table.
    for lesson in (one for one in results.lessons if one.exercises):
        papers = results.papers(lesson)
        sheet = sheets.get(lesson.name)
        name = file_name(lesson)
        if not is_used:
            # No learner has a Moodle identifier, so Moodle cannot import this table. The instructor can still copy
            # marks and comments from it by hand.
            final = [] if from_any_lms else [(learner, paper) for learner, paper in papers if paper.is_final]
            lines = [_line(learner.name, "", ENGLISH_HEADER, ENGLISH, paper) for learner, paper in final]
            plan.tables[name] = _table(ENGLISH_HEADER, lines, ENGLISH, 1.0)
            continue
        if not sheet:
            _ask_for_worksheet(lesson, papers, delivered, plan)
            continue
        layout, header = _layout(sheet.roster)
        plan.tables[name] = [header]
        if problem := _unusable(layout) or _shared_assignment(lesson.name, destinations):
            plan.unresolved.append(f"No marks for {named(lesson.number)} were exported to Moodle: {problem}")
            continue
        lines = _from_worksheet(papers, sheet, delivered, plan)
        factor = plan.factor(lesson, layout.maximum, "Moodle")
        if factor is not None:
            lines = _importable(lines, lesson, plan)
            plan.tables[name] = _table(header, lines, layout, factor)
            _report_typed_comments(lines, lesson, plan.tables[name][0] == header, plan)
        if rows := len(plan.tables[name]) - 1:
            if revised := [
                f"{learner.name} ({paper.points:g} of {paper.of})"
                for learner, paper in papers
                if delivered.get((learner.name, lesson.name), Delivered()).is_revised
            ]:
                plan.warnings.append(OUTDATED.format(name=named(lesson.number), learners=some(revised)))
            description = (
                f"Upload as the grading worksheet of the Moodle assignment, before the feedback. Rows: {rows}. Moodle "
                "skips a row that has changed there since you downloaded the worksheet, also through an upload. So "
                "pass a fresh worksheet with --class before you upload again."
            )
            # An earlier week's worksheet usually predates its upload, so it does not show what Moodle lacks.
            reminder = _reminder(lines, name) if sheet.roster is roster else ""
            plan.listed.append(Export(name, description, reminder))
    return plan


def _ask_for_worksheet(
    lesson: Lesson, papers: Sequence[tuple[Learner, Paper]], delivered: Deliveries, plan: Upload
) -> None:
    """Ask for an assignment's worksheet. A site may have none, so this is only a warning unless a mark is new."""
    states = [delivered.get((one.name, lesson.number), Delivered()) for one, paper in papers if not paper.excused]
    lines = plan.warnings if all(state.is_repeated for state in states) else plan.unresolved
    lines.append(NO_WORKSHEET.format(name=named(lesson.number)))


def _reminder(lines: Sequence[_Line], table: str) -> str:
    """Name the learners whose marks still need an upload, which include those whose rows Moodle has skipped."""
    names = [line.name for line in lines if line.present is None]
    if not names:
        return ""
    marks = "1 mark is" if len(names) == 1 else f"{len(names)} marks are"
    return f"{marks} not yet in Moodle, according to its worksheet: {some(names)}. After your review, upload {table}."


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


def _from_worksheet(
    papers: Sequence[tuple[Learner, Paper]], sheet: Sheet, delivered: Deliveries, plan: Upload
) -> list[_Line]:
    roster = sheet.roster
    layout, header = _layout(roster)
    current_grade = roster.worksheet.grade_column if roster.worksheet else None
    lines = []
    kept = []
    unlisted = []
    for learner, paper in papers:
        if not paper.is_final:
            continue
        if not sheet.entries[learner.name]:
            unlisted.append(learner.name)
        for entry in sheet.entries[learner.name]:
            current = number(entry.row.cell(current_grade))
            if not paper.files and not paper.change and current:
                kept.append(entry.name)
            elif layout is roster.worksheet:
                # One column can hold text that the learner typed, which a spreadsheet might run as a formula. Every
                # cell except the identifier is therefore escaped. This does not affect the import, because Moodle
                # ignores those cells.
                identifier, *others = (entry.row.cell(column) for column in range(len(header)))
                others = [cell if cell == "-" else as_text(cell) for cell in others]
                known = delivered.get((learner.name, paper.lesson.name), Delivered())
                present, update = _difference(entry, layout, paper, known)
                lines.append(_Line(entry.name, [identifier, *others], paper, update, _stamp(sheet, entry), present))
            else:
                lines.append(_line(entry.name, entry.row.cell(0), header, layout, paper))
    lesson = papers[0][1].lesson.number
    if kept:
        plan.warnings.append(
            f"These learners keep the mark that Moodle already has for {named(lesson)}, because they have no "
            f"submission on record: {some(kept)}."
        )
    if unlisted:
        plan.warnings.append(f"The worksheet has no row for these marks of {named(lesson)}: {some(unlisted)}.")
    return lines


def _importable(lines: Sequence[_Line], lesson: Lesson, plan: Upload) -> list[_Line]:
    """Return the rows that Moodle can import correctly, and report the other rows in `plan`.

    Moodle would skip a mark above the maximum, and would overwrite one of two marks for the same learner.
    """
    times = collections.Counter(line.cells[0] for line in lines)
    if repeated := [line.name for line in lines if times[line.cells[0]] > 1]:
        plan.unresolved.append(
            f"These learners have two marks for {named(lesson.number)}, so neither was exported to Moodle: "
            f"{some(repeated)}. Remove the submission that should not count."
        )
    if too_high := [line.name for line in lines if line.paper.exported_points > lesson.points]:
        plan.unresolved.append(Reason(Kind.ABOVE_MAXIMUM, name=named(lesson.number), learners=some(too_high)))
    return [line for line in lines if times[line.cells[0]] == 1 and line.paper.exported_points <= lesson.points]


def _line(name: str, identifier: str, header: Sequence[str], layout: Worksheet, paper: Paper) -> _Line:
    cells = [identifier, *[""] * (len(header) - 1)]
    if layout.name_column is not None:
        cells[layout.name_column] = as_text(name)
    if tuple(header) == ENGLISH_HEADER:
        cells[ENGLISH_HEADER.index("Maximum Grade")] = f"{paper.lesson.points:.2f}"
    return _Line(name, cells, paper, comments.update("", comments.of(paper), known=()))


def _table(header: Sequence[str], lines: Sequence[_Line], layout: Worksheet, factor: float) -> list[list[str]]:
    """Return the header and the rows in which the mark or the comment differs from Moodle's."""
    column = layout.feedback_column
    rows = [list(header)]
    sets_comments = False
    for line in lines:
        update = line.update if column is not None else None
        if line.present is None or (update and update.is_needed):
            points = line.paper.exported_points * factor if line.present is None else line.present
            values = {
                layout.grade_column: f"{points:.2f}",
                layout.modified_column: line.stamp,
                column: update.markup if update else "",
            }
            rows.append([values.get(position, cell) for position, cell in enumerate(line.cells)])
            sets_comments |= bool(update and not update.is_untouched)
    if column is not None and rows[1:] and not sets_comments:
        return [[*row[:column], *row[column + 1 :]] for row in rows]
    return rows


def _report_typed_comments(lines: Sequence[_Line], lesson: Lesson, has_comments: bool, plan: Upload) -> None:
    """Name the learners whose comment from Moodle is rewritten as plain text, or lacks the instructor's words."""
    rewritten = {line.name for line in lines if line.update.is_typed and line.present is None and has_comments}
    if rewritten:
        plan.warnings.append(
            f"These learners have a new mark for {named(lesson.number)}, and a comment that was typed in Moodle. The "
            f"upload keeps its text, but not any link, image or formatting in it: {some(sorted(rewritten))}."
        )
    if lacking := [line.name for line in lines if line.update.lacks_words and line.name not in rewritten]:
        plan.warnings.append(
            f"These learners keep the comment on {named(lesson.number)} that was typed in Moodle, so your comments "
            f"from the review are only in their feedback files: {some(lacking)}."
        )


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
