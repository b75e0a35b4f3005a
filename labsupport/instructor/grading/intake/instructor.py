"""Read the instructor's decisions from ``changes.csv`` in the results folder.

    learner,lesson,version,mark,points,late,belongs_to,comment
    Jane Doe,12,,,,no,,was ill
    4711,12.1,,1.5,,,,half of it works
    Jo Roe,12.2,,,0,,,
    jd_laptop,,,,,,Jane Doe,

docs/formats.md describes the columns. A line's scope is its `lesson`, followed by its `version` if it has one, as in
"12.1 v2" or "week-01, v2". This module only parses the table; `grading.decisions` says what each line applies to.
"""

from __future__ import annotations

import dataclasses
import datetime
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.instructor.grading import dates
from labsupport.instructor.grading.intake import spreadsheets
from labsupport.instructor.grading.intake.names import letters
from labsupport.instructor.grading.intake.spreadsheets import Row, Table
from labsupport.instructor.grading.intake.table_text import FOR_EXCEL
from labsupport.instructor.grading.policy.rules import Policy
from labsupport.lessons import catalogue, omissions
from labsupport.submissions.file_names import printable

CHANGES = "changes.csv"
WORKBOOK = "changes.xlsx"
Key = tuple[str, str]  # A line's learner as written, and its scope.
# The lines in the manual have these columns. The comment comes last, so that it can have unquoted commas.
HEADER = "learner,lesson,version,mark,points,late,belongs_to,comment\n"
DECISION_COLUMNS = ("points", "late", "comment", "belongs_to", "due", "submitted", "mark", "accept", "excuse")
KNOWN_COLUMNS = ("learner", "lesson", "version", *DECISION_COLUMNS)
COLUMNS = {letters(name): name for name in KNOWN_COLUMNS}
COLUMNS |= {
    "student": "learner",
    "exercise": "lesson",
    "assignment": "lesson",
    "comments": "comment",
    "extension": "due",
}
LATE = dict.fromkeys(("yes", "y", "true", "1", "late", "x", "ja", "wahr", "oui", "vrai"), True)
LATE |= dict.fromkeys(("no", "n", "false", "0", "nein", "falsch", "non", "faux"), False)
EXCUSED = ("ex", "excused")
# This matches a lesson number or an exercise ID, even after a spreadsheet has turned "01" into "1", or "12.1" into
# "12,1". Trailing zeros stay, because 60.10 is a notebook's tenth question.
LESSON = re.compile(r"(?:lesson|exercise)?\s*(?P<lesson>\d{1,2})(?:[.,]0*(?P<exercise>\d*)|_\w+(?:\.ipynb)?)?", re.I)
# This matches what a spreadsheet makes of "12.1" if it sees a date: "12-Jan", "12. Jan", "Dec-01" or "2027-01-12".
DATE = re.compile(r"[\d\W]+(?:[^\W\d]{3,4}[\d\W]*)?|(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)[\d\W]+")
VERSION = re.compile(r"v?0*(?P<number>[1-9]\d{0,5})", re.I)
SCOPE_WITH_VERSION = re.compile(r"(?P<subject>\w+\.\d+|.+(?=,)),? (?P<version>v\d+)")


def is_exercise(scope: str) -> bool:
    """Return whether a scope names an exercise. The name of an assignment cannot contain a period."""
    return "." in scope


def with_version(subject: str, version: str) -> str:
    """Return the scope of a line about one version. The comma is there because "hw v2" can name an assignment."""
    return f"{subject} {version}" if is_exercise(subject) else f"{subject}, {version}"


def split_scope(scope: str) -> tuple[str, str]:
    """Return a scope's cells in the columns lesson and version."""
    found = SCOPE_WITH_VERSION.fullmatch(scope)
    return (found["subject"], found["version"]) if found else (scope, "")


@dataclasses.dataclass(frozen=True)
class Adjustment:
    """The instructor's change to a learner's lesson or exercise.

    Args:
        points: The points to add. They may be negative.
        late: Overrides the lateness that the LMS reports.
        confirmed: Whether the instructor accepts the mark as it is.
        excused: Whether the learner is excused from the lesson or exercise.
        due: The learner's own deadline, or the time that is added to the assignment's.
        submitted: When the work was submitted.
        mark: The points that replace those which an answer has earned, or the mark in an exam's table.
        final: The mark that replaces the computed one for a whole assignment.
        accepted: The mark that the instructor has chosen to export, whatever the LMS has.

    Attributes:
        settles: Whether it was decided for the present work, and so answers the doubts about that work.
        comments: The comments that `comment` joins.
        extensions: The `due` of each line that applies.
        lines: Each of the learner's decisions for this scope as a string, by which a change is noticed.
        subject_of: The keys of the lines that are about this very answer, or that state this version's lateness.
        awards: The keys of the lines that add points, confirm the mark or set a final one.
    """

    points: float = 0.0
    late: bool | None = None
    comment: str = ""
    confirmed: bool = False
    excused: bool = False
    due: datetime.datetime | datetime.timedelta | None = None
    submitted: datetime.datetime | None = None
    mark: float | None = None
    final: float | None = None
    accepted: float | None = None
    settles: bool = dataclasses.field(default=False, compare=False)
    comments: tuple[str, ...] = dataclasses.field(default=(), compare=False)
    extensions: tuple[datetime.datetime | datetime.timedelta, ...] = dataclasses.field(default=(), compare=False)
    lines: tuple[str, ...] = dataclasses.field(default=(), compare=False)
    subject_of: tuple[Key, ...] = dataclasses.field(default=(), compare=False)
    awards: tuple[Key, ...] = dataclasses.field(default=(), compare=False)

    @property
    def award(self) -> str:
        """The mark or the added points in words, or an empty string."""
        mark = self.mark if self.final is None else self.final
        if mark is not None:
            return f"the mark {mark:g}"
        return f"{self.points:+g} points" if self.points else ""

    def __bool__(self) -> bool:
        """Return whether the instructor has decided on the points. A comment or an extension is no such decision."""
        return bool(self.award or self.confirmed or self.excused)


NO_CHANGE = Adjustment()


@dataclasses.dataclass
class Changes:
    """The lines of changes.csv.

    Attributes:
        lines: What each line states.
        file_name: The table's name in messages.
        adds_up: Whether a line for all lessons applies in addition to a line for one lesson. Otherwise the line for one
            lesson replaces it.
        authors: Maps the name on a submission and a scope to the learners who wrote it.
        warnings: The columns of the table that were ignored.
        unresolved: The ignored columns that may hold points.
    """

    lines: dict[Key, Adjustment] = dataclasses.field(default_factory=dict)
    file_name: str = CHANGES
    adds_up: bool = True
    authors: dict[Key, list[str]] = dataclasses.field(default_factory=dict)
    warnings: list[str] = dataclasses.field(default_factory=list)
    unresolved: list[str] = dataclasses.field(default_factory=list)

    def extensions(self, scopes: Collection[str]) -> list[tuple[str, datetime.datetime | datetime.timedelta]]:
        """Return the name and the extension in each line for these scopes, even if the learner is not known yet."""
        return [(name, one.due) for (name, scope), one in self.lines.items() if scope in scopes and one.due]


def read_changes(
    folder: Path, named: Path | None = None, policy: Policy | None = None, lessons: Iterable[Lesson] = ()
) -> Changes:
    """Read the instructor's changes to marks from a results folder. If it has no changes.csv, create an empty one.

    Args:
        named: A table to read instead. It keeps the rules of the first release, which had only this option: a line for
            one lesson replaces a line for all lessons, and a repeated line replaces the earlier one.
        policy: Supplies the time zone and the names of the assignments.
        lessons: Supply the highest mark of the exercises that are not assigned yet.

    Raises:
        LearnerError: The file cannot be read, or a line is not understood.
    """
    policy = policy or Policy()
    exercises = [one for lesson in (*lessons, *policy.assignments) for one in lesson.exercises]
    exercises += map(catalogue.find, omissions.current().exercises)  # Earlier decisions about them stay in the file.
    maxima: dict[str, float] = {one.id: one.points for one in exercises}
    path = folder / CHANGES
    if not path.exists() or not path.stat().st_size:
        folder.mkdir(parents=True, exist_ok=True)
        write_atomically(path, HEADER.encode(FOR_EXCEL))
    table = read_table(path)
    if (folder / WORKBOOK).exists():
        if table.rows:
            raise LearnerError(f"{folder} has both {CHANGES} and {WORKBOOK}.", do="delete the one that is out of date")
        path = folder / WORKBOOK
        table = read_table(path)
    if named is None or named.resolve() == path.resolve():
        return _parsed(path, table, policy, maxima, adds_up=named is None)
    changes = _parsed(named, read_table(named), policy, maxima, adds_up=False)
    if table.rows:
        changes.warnings.append(f"{path.name} in the results folder was ignored, because --changes names {named.name}.")
    return changes


def _parsed(path: Path, table: Table, policy: Policy, maxima: Mapping[str, float], adds_up: bool) -> Changes:
    columns = columns_of(path, table)
    changes = Changes(file_name=path.name, adds_up=adds_up)
    found = changes.lines
    for row, (learner, scope), cells in lines_of(path, table, policy):
        where = f"{path}, line {row.line}"
        subject, version = split_scope(scope)
        change = _adjustment(where, cells, subject, policy)
        if cells["mark"]:
            change = _with_mark(where, cells["mark"], subject, change, maxima, policy)
        if version:
            _validate_version(where, cells, subject, change, policy)
        if cells["belongs_to"]:
            changes.authors.setdefault((learner, catalogue.lesson_of(scope)), []).extend(authors_in(cells))
            if change == Adjustment():
                continue
        if (learner, scope) in found:
            what = f"{learner} and {scope or 'all lessons'}"
            if adds_up:
                raise LearnerError(f"{where}: there is already a line for {what}.", do="merge the two lines")
            changes.warnings.append(f"{path.name}, line {row.line} replaces an earlier line for {what}.")
        found[learner, scope] = change
    for column, name in enumerate(table.header):
        values = [row.cell(column) for row in table.rows]
        if column not in columns.values() and any(values) and not name.startswith("#"):
            message = f"{path.name}: the column {name!r} was ignored; the known columns are {', '.join(KNOWN_COLUMNS)}"
            has_numbers = any(spreadsheets.number(value) is not None for value in values)
            lines = changes.unresolved if has_numbers else changes.warnings
            lines.append(f"{message}. Rename it, or start its name with # to keep it as a note")
    return changes


def lines_of(path: Path, table: Table, policy: Policy) -> Iterator[tuple[Row, tuple[str, str], dict[str, str]]]:
    """Yield each row that is not empty, with its learner and scope, and its cells by column."""
    columns = columns_of(path, table)
    assignments = {one.name.casefold(): one.name for one in policy.assignments}
    for row in table.rows:
        where = f"{path}, line {row.line}"
        cells = _cells(where, table, row, columns)
        learner = printable(" ".join(cells["learner"].split()))
        if not any(cells.values()):
            continue
        if not learner:
            raise LearnerError(f"{where} names no learner.", do="write a name or an ID in the first column")
        scope = assignments.get(cells["lesson"].casefold()) or _scope(where, cells["lesson"], assignments.values())
        if cells["version"]:
            scope = with_version(scope or "all", _label(where, cells["version"]))
        yield row, (learner, scope), cells


def is_excused(cells: Mapping[str, str]) -> bool:
    """Return whether a line has EX. The column excuse holds it if the column points has another decision."""
    return any(cells.get(column, "").lower() in EXCUSED for column in ("points", "excuse"))


def authors_in(cells: Mapping[str, str]) -> list[str]:
    """Return the names in a line's column belongs_to."""
    return [name.strip() for name in cells.get("belongs_to", "").split(";") if name.strip()]


def _label(where: str, text: str) -> str:
    found = VERSION.fullmatch(text)
    if not found:
        do = "write a label from submissions.csv, such as v2; if the column holds your own notes, rename it to #version"
        raise LearnerError(f"{where}: {text!r} is not a version.", do=do)
    return f"v{found['number']}"


def _validate_version(where: str, cells: Mapping[str, str], scope: str, change: Adjustment, policy: Policy) -> None:
    """Raise `LearnerError` if a line names a version beside a value that belongs to the whole assignment."""
    if is_exercise(scope):
        if change.points or cells["belongs_to"]:
            do = "write the mark in the column mark, or empty the cell version"
            raise LearnerError(f"{where}: a version applies only to a mark or a comment.", do=do)
        return
    if any(cells[column] for column in ("points", "mark", "due", "accept", "belongs_to", "excuse")):
        do = "name an exercise such as 12.1, or empty the cell version"
        raise LearnerError(f"{where}: a version applies to one exercise, or to the lateness of one lesson.", do=do)
    with_several = [one.name for one in policy.assignments if len(one.parts) > 1 and one.name not in one.parts]
    if scope in ("all", *with_several):
        raise LearnerError(f"{where}: each lesson has its own versions.", do="write the lesson's number, such as 12")


def read_table(path: Path) -> Table:
    """Read a table of decisions without interpreting its cells."""

    def score(header: Sequence[str], below: Sequence[str]) -> int:
        columns = {COLUMNS.get(letters(name)) for name in header} - {None}
        return len(columns) if "learner" in columns else 0

    return spreadsheets.read(path, score, expected='column named "learner"')


def columns_of(path: Path, table: Table) -> dict[str, int]:
    """Return the position of each known column."""
    columns: dict[str, int] = {}
    for column, title in enumerate(table.header):
        name = COLUMNS.get(letters(title))
        if name and not title.startswith("#") and columns.setdefault(name, column) != column:
            raise LearnerError(f"{path} has two columns for {name}.", do="merge them")
    return columns


def _cells(where: str, table: Table, row: Row, columns: Mapping[str, int]) -> dict[str, str]:
    """Return a row's cells by column name. If unquoted commas split the comment into several cells, rejoin them."""
    cells = {name: row.cell(columns.get(name)) for name in COLUMNS.values()}
    comment = columns.get("comment")
    if table.separator and cells["comment"] and cells["belongs_to"] and (split := _split_text(row, columns)):
        first, second = split
        raise LearnerError(
            f"{where}: {cells[second]!r} is in the column {second}, but may be the rest of the {first} cell.",
            do="put a comment with a comma in quotation marks, and separate authors with semicolons; if the columns "
            "are right, remove the space after the comma",
        )
    if not table.overflows(row):
        return cells
    numbers = [columns[name] for name in ("mark", "points") if name in columns]
    splits_number = any(re.fullmatch(r"[+-]?\d+,\d+", ",".join(row.cells[start : start + 2])) for start in numbers)
    if comment != len(table.header) - 1 or (splits_number and table.separator == ","):
        raise LearnerError(
            f"{where} has more cells than the header has columns.",
            do='put a cell that contains a comma in quotation marks, as in "0,5" or "Doe, Jane"',
        )
    separator = table.separator or ","
    return {**cells, "comment": separator.join(row.cells[comment:]).rstrip(f"{separator} ").strip()}


def _split_text(row: Row, columns: Mapping[str, int]) -> tuple[str, str] | None:
    """Return the columns comment and belongs_to in order, if a space makes the second look like the first's rest."""
    first, second = sorted(["comment", "belongs_to"], key=columns.__getitem__)
    is_spaced = row.cells[columns[second]].startswith(" ") and not row.cells[columns[first]].startswith(" ")
    return (first, second) if is_spaced and columns[second] == columns[first] + 1 else None


def _scope(where: str, text: str, assignments: Collection[str]) -> str:
    """Normalize a lesson number or an exercise ID, such as "1" to "01". Return "" if `text` means all lessons."""
    if text.lower() in ("", "all"):
        return ""
    if text.upper() in catalogue.STOP_OF_TASK:
        return text.upper()
    if text in (stop.number for stop in catalogue.TOUR):
        return text
    found = LESSON.fullmatch(text)
    if found:
        return ".".join(filter(None, [found["lesson"].zfill(2), found["exercise"]]))
    problem = f"{where}: {text!r} is not a lesson or an exercise, and term.toml has no such assignment."
    if DATE.fullmatch(text):
        raise LearnerError(
            problem,
            cause="a spreadsheet turned the number into a date",
            do="write a lesson such as 12 or an exercise such as 12.1, and format the column as text",
        )
    names = f" ({', '.join(assignments)})" if assignments else ""
    raise LearnerError(
        problem,
        cause="the assignment was renamed or removed in term.toml, or a name contains a comma and is not quoted",
        do=f"replace {text!r} in this table with the assignment's present name{names}, or quote the learner's name",
    )


def _adjustment(where: str, cells: Mapping[str, str], scope: str, policy: Policy) -> Adjustment:
    if cells["excuse"] and cells["excuse"].lower() not in EXCUSED:
        do = "write EX, or leave the cell empty; if the column holds your own notes, rename it to #excuse"
        raise LearnerError(f"{where}: excuse is {cells['excuse']!r}.", do=do)
    excused = is_excused(cells)
    added = "" if cells["points"].lower() in EXCUSED else cells["points"]
    points = spreadsheets.number(added.lstrip("'") or "0")
    if points is None:
        raise LearnerError(f"{where}: {cells['points']!r} is not a number.", do="write a number such as -1 or 0.5")
    late = cells["late"].lower()
    if late and late not in LATE:
        raise LearnerError(f"{where}: late is {cells['late']!r}.", do="write yes or no, or leave the cell empty")
    is_about_time = bool(late or cells["due"] or cells["submitted"])
    if is_exercise(scope) and is_about_time:
        raise LearnerError(f"{where}: lateness applies to a lesson, not to a single exercise.", do="name the lesson")
    extension = dates.duration(cells["due"])
    due = _moment(where, cells["due"], policy) if extension is None else extension
    submitted = _moment(where, cells["submitted"], policy)
    if not scope and (submitted or isinstance(due, datetime.datetime)):
        raise LearnerError(f"{where}: a date applies to one assignment.", do="name it in the column lesson")
    confirmed = bool(added) and not points and not late
    accepted = spreadsheets.number(cells["accept"])
    if cells["accept"] and (accepted is None or not scope or is_exercise(scope)):
        raise LearnerError(f"{where}: accept is not understood.", do="name an assignment, and write the mark to export")
    return Adjustment(points, LATE.get(late), cells["comment"], confirmed, excused, due, submitted, accepted=accepted)


def _with_mark(
    where: str, text: str, scope: str, change: Adjustment, maxima: Mapping[str, float], policy: Policy
) -> Adjustment:
    """Return `change` with the value in the column mark, which for an assignment is the final mark."""
    mark = spreadsheets.number(text)
    names = [one.name for one in policy.assignments]
    # A lesson that term.toml does not list yet will be an assignment of its own.
    if scope in names or (scope.isdecimal() and scope not in policy.lessons):
        if mark is None or mark < 0:
            raise LearnerError(f"{where}: {text!r} is not a mark for {scope}.", do="write a number, such as 7.5")
        return dataclasses.replace(change, final=mark)
    if is_exercise(scope) and scope not in maxima:
        do = "write the exercise's ID as the notebook does, and format the column lesson as text"
        raise LearnerError(f"{where}: there is no exercise {scope}.", do=do)
    if scope not in maxima:
        do = "name an exercise such as 12.1, or an assignment; if the column holds your own notes, rename it to #mark"
        raise LearnerError(f"{where}: a mark applies to one exercise or one assignment.", do=do)
    if mark is None or not 0 <= mark <= maxima[scope]:
        do = f"write a number from 0 to {maxima[scope]}"
        raise LearnerError(f"{where}: {text!r} is not a mark for {scope}.", do=do)
    if change.points or change.excused:
        raise LearnerError(f"{where} has both points and a mark.", do="empty one of the two cells")
    return dataclasses.replace(change, mark=mark)


def _moment(where: str, text: str, policy: Policy) -> datetime.datetime | None:
    date = text.removesuffix(" 00:00:00")  # A workbook adds this time to a date that has none.
    try:
        return dates.moment(date, policy.time_zone, policy.date_order) if text else None
    except ValueError as error:
        do = f"write a date such as {dates.EXAMPLE}; an extension can also be a duration such as 2 days"
        raise LearnerError(f"{where}: {text!r} {error}.", do=do) from None
