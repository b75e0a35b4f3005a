"""Build the tables for Canvas's gradebook import.

Canvas saves an empty cell as "no grade", which erases an existing mark, but it leaves learners without a row alone. So
these tables have no empty mark: a learner who is excused or has no final mark gets no row. Canvas finds a column by
"Title (ID)" or by its exact title, and a learner by user ID, login or name, in that order.

The import has no guard against a stale table: it replaces every mark that differs from its row. A mark that the
gradebook export already shows therefore gets no row, so that a later edit in Canvas survives. Nor does a mark that
was imported since then; see `imports`.
"""

from __future__ import annotations

import collections
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.grading.intake import spreadsheets
from labsupport.grading.intake.lms_names import System
from labsupport.grading.intake.names import letters
from labsupport.grading.intake.roster import Entry, Roster
from labsupport.grading.policy.rules import Assignment
from labsupport.grading.reports import imports
from labsupport.grading.reports.tables import as_text
from labsupport.grading.reports.upload import Delivered, Deliveries, LmsMark, Upload, named, some
from labsupport.grading.results import Export, Learner, Paper, Results

COMBINED = "canvas.csv"
TERM = "term"  # No assignment can have this name.
TOTALS = imports.file_name(TERM)
TOTALS_TITLE = "Term total"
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


class Student(NamedTuple):
    """The values that identify a learner in a row of a Canvas gradebook import."""

    name: str
    id: str
    login: str

    @property
    def key(self) -> str:
        """The value by which Canvas finds the learner."""
        return self.id or self.name


class _Filling(NamedTuple):
    """A column, its final marks, and the description of their file."""

    column: Column
    final: Mapping[Student, float]
    marks: imports.Marks
    description: str

    def rows(self, table: imports.Table) -> dict[Student, float]:
        return {student: points for student, points in self.final.items() if student.key in table.rows}

    def all_rows(self, table: imports.Table) -> dict[Student, float]:
        """Return every mark that Canvas may lack, whatever was imported since the class list."""
        present = self.marks.shown - {*table.rows, *table.assumed}
        return {student: points for student, points in self.final.items() if student.key not in present}


_Students = Mapping[str, Sequence[tuple[Student, Entry | None]]]
# This updates the record of the imports. It returns the tables, and the names of those that it has renewed.
Choose = Callable[[Mapping[str, imports.Marks]], tuple[Mapping[str, imports.Table], Collection[str]]]


def full_name(file: str) -> str:
    """Return the name of the table beside `file` that also has the marks of the earlier exports."""
    return f"{file.removesuffix('.csv')}.full.csv"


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


def present_marks(results: Results, roster: Roster, source: str = "") -> dict[tuple[str, str], LmsMark]:
    """Return the marks in a gradebook export that an import would replace, by learner and assignment."""
    found = {}
    for lesson in results.lessons:
        column = column_of(lesson, roster)
        for learner, paper in results.papers(lesson):
            for entry in learner.listed:
                if (text := entry.row.cell(column.position)) not in ("", "-", "N/A") and _may_overwrite(paper):
                    found[learner.name, lesson.name] = LmsMark(
                        "Canvas", text, spreadsheets.number(text), column.maximum, source
                    )
    return found


def _may_overwrite(paper: Paper) -> bool:
    return bool(paper.change or (paper.files and not paper.is_stray))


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


def upload(results: Results, roster: Roster, delivered: Deliveries, choose: Choose) -> Upload:
    """Build the tables for Canvas's gradebook import: one per lesson, one that combines them, and the term totals.

    The combined table is the one that earlier releases wrote.
    """
    plan = Upload()
    choices = any(lesson.rules.canvas_column for lesson in results.lessons)
    names = [file.lms for learner in results.learners for paper in learner.papers for file in paper.files]
    is_used = roster.is_canvas or choices or any(lms and lms.system is System.CANVAS for lms in names)
    students = _students(results, roster)
    fillings = {}
    for lesson in results.lessons:
        if filling := _of_lesson(lesson, results, roster, students, delivered, plan):
            fillings[lesson.name] = filling
    # Only Canvas knows the totals after its own late penalties.
    if results.has_totals and not any(lesson.rules.lms_deducts for lesson in results.lessons):
        fillings[TERM] = _of_totals(results, roster, students, delivered)
    if is_used:
        tables, renewed = choose({name: one.marks for name, one in fillings.items()})
    else:  # Nothing suggests that these files go to Canvas, so they stay complete, and raise no question.
        tables = {name: imports.Table("", rows=dict(one.marks.final)) for name, one in fillings.items()}
        renewed = tables.keys()
    for name, filling in fillings.items():
        _add_files(imports.file_name(name), filling, tables[name], name in renewed, plan)
        if tables[name].rows and name != TERM and roster.is_canvas and filling.column.position is None:
            plan.warnings.append(f"The gradebook export has no column for {named(name)}. {_note(name, filling.column)}")
    if not names or not all(lms and lms.system is System.CANVAS and lms.is_anonymous for lms in names):
        assigned = {paper.lesson.name for one in results.learners for paper in one.papers if not paper.is_stray}
        _combine({name: one for name, one in fillings.items() if name in assigned}, tables, plan, bool(is_used))
    if not renewed:
        plan.unchanged.update(plan.tables)
    if not is_used:
        plan.listed.clear()
        if any(names) or roster.worksheet:
            return Upload(plan.tables)  # The class uses another LMS, so advice about Canvas would only distract.
    return plan


def _of_lesson(
    lesson: Assignment, results: Results, roster: Roster, students: _Students, delivered: Deliveries, plan: Upload
) -> _Filling | None:
    """Return a lesson's marks, or explain in `plan` why none can be exported."""
    column = column_of(lesson, roster)
    if column.rivals:
        plan.unresolved.append(
            f"No marks for {named(lesson.number)} were exported to Canvas, because several columns fit it: "
            f'{some(column.rivals)}. Choose one with --canvas-column "{lesson.number}={column.rivals[0]}".'
        )
        return None
    factor = plan.factor(lesson, column.maximum, "Canvas")
    if factor is None:
        return None
    column = column._replace(maximum=lesson.points * factor)
    final = _marks(results.papers(lesson), students, column, factor, plan)
    states = {}
    for learner, paper in results.papers(lesson):
        if not paper.is_final:
            continue
        state = delivered.get((learner.name, lesson.name), Delivered())
        for student, entry in students[learner.name]:
            is_kept = entry and entry.row.cell(column.position) and not _may_overwrite(paper)
            states[student] = state._replace(has_mark=True) if is_kept else state
    description = f'Import into the Canvas gradebook. It fills the column "{column.title}".'
    if not roster.is_canvas and not any(one.rules.canvas_column for one in results.lessons):
        description = f"Import into the Canvas gradebook. {_note(lesson.name, column)}"
    return _filling(column, final, states, _on_list(students, roster), description)


def _of_totals(results: Results, roster: Roster, students: _Students, delivered: Deliveries) -> _Filling:
    final = {}
    states = {}
    for learner in results.learners:
        state = delivered.get((learner.name, TOTALS), Delivered())
        for student, _ in students[learner.name]:
            if learner.percent is not None and not state.is_typed:
                final[student] = learner.percent
                states[student] = state
    description = f'Fills the Canvas column "{TOTALS_TITLE}" with the percentages.'
    return _filling(totals_column(roster), final, states, _on_list(students, roster), description)


def _on_list(students: _Students, roster: Roster) -> set[str]:
    """Return the learners whose marks the class list shows. It omits those who have left, and other sections."""
    rows = [row for own in students.values() for row in own]
    return {student.key for student, entry in rows if roster.is_canvas and entry and not entry.has_left}


def _filling(
    column: Column,
    final: Mapping[Student, float],
    states: Mapping[Student, Delivered],
    listed: set[str],
    description: str,
) -> _Filling:
    marks = imports.Marks(
        column=letters(ASSIGNMENT_ID.sub("", column.title)),
        final={student.key: points for student, points in final.items()},
        shown={student.key for student in final if states[student].has_mark},
        listed=listed,
        repeated={student.key for student in final if states[student].is_repeated},
        replacing={student.key for student in final if states[student].is_replacing},
    )
    return _Filling(column, final, marks, description)


def _note(assignment: str, column: Column) -> str:
    return (
        f'{imports.file_name(assignment)} fills the column "{column.title}". If your assignment has another title, '
        f'name it with --canvas-column "{assignment}=TITLE", or Canvas will offer to create a new one.'
    )


def _add_files(file: str, filling: _Filling, table: imports.Table, is_renewed: bool, plan: Upload) -> None:
    """Add one column's table to `plan`, and the full table if some marks may never have been imported."""
    if rows := filling.rows(table):
        plan.tables[file] = _table([filling.column], [rows])
        description = f"{filling.description} Rows: {len(rows)}."
        if is_renewed:
            plan.listed.append(Export(file, description))
        else:
            plan.unchanged.add(file)
            since = f"unchanged since {table.written}. Import it only if you have not done so yet."
            plan.listed.append(Export(file, f"{description} It is {since}", f"{file} is {since}"))
    if assumed := filling.marks.final.keys() & set(table.assumed) - table.rows.keys():
        full = full_name(file)
        plan.tables[full] = _table([filling.column], [filling.all_rows(table)])
        advice = (
            f"If you have not imported the earlier {file}, import {full} instead, or run grade with a fresh class "
            f"list. The full table repeats earlier marks ({len(assumed)}), and replaces any that were typed in Canvas."
        )
        plan.listed.append(Export(full, advice, advice))


def _combine(
    fillings: Mapping[str, _Filling], tables: Mapping[str, imports.Table], plan: Upload, is_used: bool
) -> None:
    """Add a table of the last export's lessons to `plan`. It lists the learners who have a row for each of them."""
    latest = {name: one.rows(tables[name]) for name, one in fillings.items() if tables[name].is_latest}
    marks = {name: rows for name, rows in latest.items() if rows}
    plan.tables[COMBINED] = _table([fillings[name].column for name in marks], list(marks.values()))
    is_left_alone = any(tables[name].rows for name in fillings.keys() - latest.keys())
    if is_left_alone or any(full_name(imports.file_name(name)) in plan.tables for name in fillings):
        full = {name: rows for name, one in fillings.items() if (rows := one.all_rows(tables[name]))}
        plan.tables[full_name(COMBINED)] = _table([fillings[name].column for name in full], list(full.values()))
    everybody = {student for rows in marks.values() for student in rows}
    incomplete = sorted(student.name for student in everybody if any(student not in rows for rows in marks.values()))
    if incomplete and is_used:
        note = (
            f"{COMBINED} leaves out the learners who lack a new mark in some lesson, because each cell would replace "
            f"or erase a mark in Canvas: {some(incomplete)}. Import the canvas_NN.csv files instead."
        )
        plan.warnings.append(note)


def _table(columns: Sequence[Column], marks: Sequence[Mapping[Student, float]]) -> list[list[str]]:
    rows = [
        [*HEADER, *(column.title for column in columns)],
        [*POINTS_POSSIBLE, *(f"{column.maximum:.2f}" for column in columns)],
    ]
    for student in marks[0] if marks else ():
        if all(student in lesson for lesson in marks):
            points = [f"{lesson[student]:.2f}" for lesson in marks]
            rows.append([as_text(student.name), student.id, "", student.login, "", *points])
    return rows


def _marks(
    papers: Sequence[tuple[Learner, Paper]],
    students: _Students,
    column: Column,
    factor: float,
    plan: Upload,
) -> dict[Student, float]:
    """Return the marks of one lesson that are safe to import, and explain in `plan` why others are left out."""
    found: list[tuple[Student, float]] = []
    anonymous = 0
    kept = []
    for learner, paper in papers:
        anonymous += not students[learner.name]
        for student, entry in students[learner.name] if paper.is_final else ():
            points = round(paper.exported_points * factor, 2)
            current = entry.row.cell(column.position) if entry else ""
            if entry and column.is_excused(entry):
                continue
            if current and not _may_overwrite(paper) and spreadsheets.number(current) != points:
                kept.append(student.name)
            else:
                found.append((student, points))
    number = papers[0][1].lesson.number
    if anonymous:
        plan.warnings.append(
            f"The {anonymous} anonymous submissions for {named(number)} are in no table for Canvas, because its import "
            "cannot identify them. Enter these marks in SpeedGrader, or download the submissions again after the "
            "names are revealed."
        )
    if kept:
        plan.warnings.append(
            f"These learners keep the mark that Canvas already has for {named(number)}, because they have no "
            f"submission to that assignment on record: {some(kept)}."
        )
    times = collections.Counter(student.id or student.name for student, _ in found)
    if repeated := [student.name for student, _ in found if times[student.id or student.name] > 1]:
        plan.unresolved.append(
            f"These learners have two marks for {named(number)}, so neither was exported to Canvas: {some(repeated)}. "
            "Remove the submission that should not count."
        )
    return {student: points for student, points in found if times[student.id or student.name] == 1}


def _students(results: Results, roster: Roster) -> dict[str, list[tuple[Student, Entry | None]]]:
    """Map each learner's name to the Canvas gradebook rows that receive the learner's marks.

    An anonymous learner has no row, and a group has one row per member.
    """
    ids = {
        learner.name: file.lms.id
        for learner in results.learners
        for paper in learner.papers
        for file in paper.files
        if file.lms and file.lms.system is System.CANVAS and not file.is_shared
    }
    # A class list that the instructor wrote may hold student numbers. These must not be exported, because Canvas would
    # mistake them for Canvas user IDs.
    has_other_ids = roster.worksheet is not None or any(
        ids.get(learner.name) not in (None, "", learner.listed[0].id)
        for learner in results.learners
        if learner.listed and not learner.is_group and not learner.listed[0].has_left
    )
    students: dict[str, list[tuple[Student, Entry | None]]] = {}
    for learner in results.learners:
        own_id = "" if learner.is_group else ids.get(learner.name, "")
        rows = students[learner.name] = []
        for entry in learner.listed:
            listed_id = entry.id if roster.is_canvas or not has_other_ids else ""
            rows.append((_student(entry.name, listed_id or own_id if roster.is_canvas else own_id or listed_id), entry))
        if not learner.listed and ids.get(learner.name) != "":
            rows.append((_student(learner.name, own_id), None))
    return students


def _student(name: str, user_id: str) -> Student:
    """Return the values that identify a learner to Canvas.

    Without a user ID, the name is also given as the login, unless a spreadsheet could read the name as a formula.
    """
    user_id = user_id if user_id.isdecimal() else ""
    return Student(name, user_id, "" if user_id or as_text(name) != name else name)
