"""Build the tables for Canvas's gradebook import.

Canvas saves an empty cell as "no grade", which erases an existing mark, but it leaves learners without a row alone. So
these tables have no empty mark: a learner who is excused or has no final mark gets no row. Canvas finds a column by
"Title (ID)" or by its exact title, and a learner by user ID, login or name, in that order.

The import has no guard against a stale table: it replaces every mark that differs from its row. See `term.deliveries`.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.instructor.grading.intake import spreadsheets
from labsupport.instructor.grading.intake.names import letters
from labsupport.instructor.grading.intake.roster import Entry, Roster
from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.instructor.grading.reports.tables import as_text
from labsupport.instructor.grading.reports.upload import Import, Upload, named, some
from labsupport.instructor.grading.results import Difference, Learner, Paper, Results
from labsupport.lessons import catalogue

TERM = "term"  # No assignment can have this name.
TOTALS = f"canvas_{TERM}.csv"
TOTALS_TITLE = "Term total"
NO_MARK = ("", "-", "N/A")
HEADER = ("Student", "ID", "SIS User ID", "SIS Login ID", "Section")
POINTS_POSSIBLE = ("    Points Possible", "", "", "", "")
# This maps each lesson to the title of its Canvas gradebook column, as used by the course's first release. Keep the
# title even if the lesson is renamed. Otherwise the next import would add a second column for that lesson.
COLUMN_TITLES = {
    "00": "Start here",
    "01": "Why distributed systems",
    "02": "RPC with gRPC",
    "03": "RPC with Thrift, and the comparison",
    "04": "Publish–subscribe with NATS",
    "05": "Publish–subscribe with Kafka",
    "06": "Publish–subscribe with RabbitMQ, and the comparison",
    "07": "A key-value store from scratch",
    "08": "Key-value stores in production",
    "09": "Leader election",
    "10": "Consensus: Raft",
    "11": "Consensus: Paxos and ZAB",
    "12": "Work queues",
    "13": "Task frameworks",
    "14": "Capstone: an order system that survives",
}
# An instructor may have named a column after the title that a lesson had in release 3.0.0.
FORMER_TITLES = {"00": "Start here: nodes, messages and failures", "14": "Capstone: a fault-tolerant order system"}
ASSIGNMENT_ID = re.compile(r"\s*\(\d+\)$")
# This finds a lesson number in the title of a gradebook column. "Quiz 1" or "Week 1" need not be lesson 01, so a number
# counts only at the start of the title, or after "lesson" or "notebook".
LESSON_NUMBER = re.compile(r"^(\d\d)(?!\d|\.\d)|\b(?:lesson|notebook)[\W_]*(\d\d?)(?!\d|\.\d)", re.IGNORECASE)


class Column(NamedTuple):
    """A lesson's column in the gradebook.

    Attributes:
        position: Its position in the class list, or None if the list has no such column.
        maximum: Its points possible, if the class list states them.
        rivals: The titles of all fitting columns, if there are several.
    """

    title: str
    position: int | None = None
    maximum: float | None = None
    rivals: Sequence[str] = ()

    def is_excused(self, entry: Entry) -> bool:
        """Return whether this column of the Canvas gradebook shows EX (excused) for the learner `entry`."""
        return entry.row.cell(self.position).upper() == "EX"


def file_name(assignment: str) -> str:
    """Return the name of the file with one assignment's marks."""
    return f"canvas_{assignment}.csv"


def validate_choices(choices: Sequence[str], lessons: Collection[str], roster: Roster) -> None:
    """Validate the ``--canvas-column`` options, and raise `LearnerError` if one is invalid.

    Each option must name a lesson. If the class list is a Canvas gradebook export, it must also name a column in that
    export.
    """
    chosen: dict[str, str] = {}
    for choice in choices:
        number, _, title = choice.partition("=")
        if chosen.setdefault(number.strip().zfill(2), title) != title:
            raise LearnerError(f"--canvas-column names two columns for {number}.", do="pass only one of them")
        if number.strip().zfill(2) not in lessons or not title.strip():
            raise LearnerError(f"--canvas-column {choice} is not understood.", do='write it as "12=Work queues"')
        if roster.is_canvas and not _titled(_assignments(roster), [title]):
            titles = ", ".join(_assignments(roster).values())
            raise LearnerError(f"The gradebook export has no column {title.strip()}.", do=f"choose from {titles}")


def default_title(lesson: Assignment) -> str:
    """Return the title of an assignment's column if neither the instructor nor a gradebook export states one."""
    return f"{lesson.name} {COLUMN_TITLES.get(lesson.name, lesson.title)}" if lesson.name.isdecimal() else lesson.name


def column_of(lesson: Assignment, roster: Roster) -> Column:
    """Return the Canvas gradebook column for a lesson.

    This is the column that the instructor chose, or else the column whose title has the lesson's title or number.
    """
    chosen = lesson.rules.canvas_column
    first_title = COLUMN_TITLES.get(lesson.number, lesson.title)
    default = chosen or default_title(lesson)
    columns = _assignments(roster)
    if chosen:
        fitting = _titled(columns, [chosen])
    else:
        titles = [default, f"{lesson.number} {lesson.title}", lesson.notebook, first_title, lesson.title]
        former_title = _former_title(lesson)
        titles += [former_title, f"{lesson.number} {former_title}"]
        fitting = _titled(columns, titles) or [
            index
            for index, title in columns.items()
            if (found := LESSON_NUMBER.search(title)) and (found[1] or found[2]).zfill(2) == lesson.number
        ]
    if len(fitting) != 1:
        return Column(default, rivals=[columns[index] for index in fitting])
    [index] = fitting
    maximum = spreadsheets.number(roster.points_possible.cell(index)) if roster.points_possible else None
    return Column(columns[index], index, maximum)


def _former_title(assignment: Assignment) -> str:
    """Return an assignment's title in release 3.0.0. By default, it consists of its lessons' titles."""
    title = assignment.title
    for number in FORMER_TITLES.keys() & assignment.parts.keys():
        title = title.replace(catalogue.lesson(number).title, FORMER_TITLES[number])
    return title


def totals_column(roster: Roster) -> Column:
    """Return the gradebook's column for the term totals."""
    found = _titled(_assignments(roster), [TOTALS_TITLE])
    return Column(roster.header[found[0]], found[0], 100) if found else Column(TOTALS_TITLE, maximum=100)


def _assignments(roster: Roster) -> dict[int, str]:
    """Return the titles of the assignment columns in a gradebook export, by position."""
    return {
        index: title for index, title in enumerate(roster.header) if roster.is_canvas and ASSIGNMENT_ID.search(title)
    }


def _titled(columns: Mapping[int, str], titles: Collection[str]) -> list[int]:
    wanted = set(map(letters, titles))
    return [
        index for index, title in columns.items() if wanted & {letters(title), letters(ASSIGNMENT_ID.sub("", title))}
    ]


def upload(results: Results, gradebooks: Sequence[Roster], is_given: bool) -> Upload:
    """Return the files for the first of these gradebooks: one for each assignment, and one for the term totals."""
    roster = gradebooks[0]
    plan = Upload("Canvas")
    for lesson in results.lessons:
        column = column_of(lesson, roster)
        if column.rivals:
            plan.unresolved.append(
                f"No marks for {named(lesson.number)} were exported to Canvas, because several columns fit it: "
                f'{some(column.rivals)}. Choose one with --canvas-column "{lesson.number}={column.rivals[0]}".'
            )
        elif (factor := plan.factor(lesson, column.maximum)) is not None:
            column = column._replace(maximum=lesson.points * factor)
            rows = _of_lesson(results, lesson, gradebooks, column, factor, plan)
            plan.imports.append(_import(lesson.name, column, plan.without_repeats(rows), is_given))
    # Only Canvas knows the totals after its own late penalties. Without the column, it would offer to create an
    # assignment of 100 points, which counts toward its own total.
    column = totals_column(roster)
    has_column = column.position is not None
    if has_column and results.has_totals and not any(lesson.rules.lms_deducts for lesson in results.lessons):
        rows = []
        for learner in results.learners:
            if learner.percent is not None:
                rows += _rows(learner, gradebooks, TERM, learner.percent, column)
        plan.imports.append(_import(TERM, column, list({row.key: row for row in rows}.values()), is_given))
    return plan


def _of_lesson(
    results: Results, lesson: Assignment, gradebooks: Sequence[Roster], column: Column, factor: float, plan: Upload
) -> list[Difference]:
    """Return the rows for one assignment, and explain in `plan` what else the instructor must do."""
    final = [(learner, paper) for learner, paper in results.papers(lesson) if paper.is_final]
    rows = []
    for learner, paper in final:
        rows += _rows(learner, gradebooks, lesson.name, paper.exported_points, column, factor, paper)
    if any(
        file.lms and file.lms.is_anonymous for learner, paper in final if not learner.listed for file in paper.files
    ):
        plan.warnings.append(
            f"The anonymous submissions for {named(lesson.name)} are in no table for Canvas, because its import cannot "
            "identify them. Enter these marks in SpeedGrader, or download the submissions again after the names are "
            "revealed."
        )
    if rows and column.position is None:
        plan.warnings.append(
            f"The gradebook export has no column for {named(lesson.name)}. {file_name(lesson.name)} fills the column "
            f'"{column.title}". If your assignment has another title, name it with --canvas-column '
            f'"{lesson.name}=TITLE", or Canvas will offer to create a new one.'
        )
    return rows


def _rows(
    learner: Learner,
    gradebooks: Sequence[Roster],
    assignment: str,
    points: float,
    column: Column,
    factor: float = 1.0,
    paper: Paper | None = None,
) -> list[Difference]:
    """Return a learner's row. A group has one for each member, and a learner whom no class list has gets none."""
    rows = []
    for known in learner.listed:
        listed = gradebooks[0].counterpart(known)
        entry = listed or known
        if column.is_excused(entry):
            continue
        shown = entry.row.cell(column.position)
        # An earlier file names another section's learner as that section's gradebook does.
        entry = next(filter(None, (one.counterpart(known) for one in gradebooks)), known)
        cells = [as_text(entry.name), entry.id, "", "", "", f"{points * factor:.2f}"]
        row = Difference(learner.name, entry.name, assignment, points, factor, "", cells, paper, listed is not None)
        row.shown = "" if shown in NO_MARK else shown
        row.canvas_deducts = paper is not None and paper.lesson.rules.lms_deducts
        rows.append(row)
    return rows


def _import(assignment: str, column: Column, rows: Sequence[Difference], is_given: bool) -> Import:
    def render(chosen: Sequence[Difference]) -> list[list[str]]:
        return [[*HEADER, column.title], [*POINTS_POSSIBLE, f"{column.maximum:.2f}"], *(row.cells for row in chosen)]

    def advice(count: int) -> str:
        marks = "1 mark" if count == 1 else f"{count} marks"
        return f'Import it ({marks}) in Canvas\'s gradebook now, and only once. It fills the column "{column.title}".'

    absent = {row.learner for row in rows} - {row.learner for row in rows if row.is_listed}
    return Import(assignment, file_name(assignment), is_given, rows, render, advice, absent=absent)
