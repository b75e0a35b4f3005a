"""Read the instructor's decisions from ``changes.csv`` in the results folder.

    learner,lesson,points,late,comment,belongs_to
    Jane Doe,12,,no,was ill,
    4711,12.1,1.5,,half of it works,
    Jo Roe,12.2,0,,,
    jd_laptop,,,,,Jane Doe

`learner` is a name or an ID from the results. `lesson` is a lesson, an exercise, or empty for all lessons. `points` are
added to the mark; 0 confirms it unchanged, and EX excuses the learner. The optional column `belongs_to` assigns a
submission to another learner. docs/lms.md describes the file for instructors.
"""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from labsupport.errors import LearnerError
from labsupport.grading.intake import spreadsheets
from labsupport.grading.intake.names import Match, NameIndex, letters, printable
from labsupport.grading.intake.spreadsheets import Row, Table
from labsupport.grading.intake.submissions import Owner

CHANGES = "changes.csv"
WORKBOOK = "changes.xlsx"
HEADER = "learner,lesson,points,late,comment\n"
KNOWN_COLUMNS = ("learner", "lesson", "points", "late", "comment", "belongs_to")
COLUMNS = {letters(name): name for name in KNOWN_COLUMNS}
COLUMNS |= {"student": "learner", "exercise": "lesson", "comments": "comment"}
LATE = dict.fromkeys(("yes", "y", "true", "1", "late", "x", "ja", "wahr", "oui", "vrai"), True)
LATE |= dict.fromkeys(("no", "n", "false", "0", "nein", "falsch", "non", "faux"), False)
EXCUSED = ("ex", "excused")
# This matches a lesson number or an exercise ID, even after a spreadsheet has turned "01" into "1", or "12.1" into
# "12,1" or "12.10".
LESSON = re.compile(r"(?:lesson|exercise)?\s*(?P<lesson>\d{1,2})(?:[.,](?P<exercise>\d*?)0*|_\w+(?:\.ipynb)?)?", re.I)


@dataclasses.dataclass(frozen=True)
class Adjustment:
    """The instructor's change to a learner's lesson or exercise.

    Args:
        points: The points to add. They may be negative.
        late: Overrides the lateness that the LMS reports.
        confirmed: Whether the instructor accepts the mark as it is.
        excused: Whether the learner is excused from the lesson.
    """

    points: float = 0.0
    late: bool | None = None
    comment: str = ""
    confirmed: bool = False
    excused: bool = False

    def __bool__(self) -> bool:
        """Return whether this change counts as the instructor's decision on a mark that needs review.

        A comment does not count if it only explains why the submission was or was not late.
        """
        return bool(self.points or self.confirmed or self.excused or (self.comment and self.late is None))


class Adjustments:
    """The instructor's manual changes to marks, as read from changes.csv.

    Args:
        found: Maps a pair (learner, scope) to its change. The learner's name is as written in the table. The scope is
            a lesson number, an exercise ID, or "" for all lessons.
        file_name: The table's name in messages.
        adds_up: Whether a line for all lessons applies in addition to a line for one lesson. Otherwise the line for one
            lesson replaces it.

    Attributes:
        assigned: Maps the name on a submission to the learner who submitted it.
        warnings: The columns of the table that were ignored.
        unresolved: The ignored columns that may hold points.
    """

    def __init__(
        self, found: Mapping[tuple[str, str], Adjustment], file_name: str = CHANGES, adds_up: bool = True
    ) -> None:
        self._found = found
        self._file_name = file_name
        self._adds_up = adds_up
        self._used: set[tuple[str, str]] = set()
        self._spellings: dict[Owner, list[str]] | None = None
        self._ambiguous: set[str] = set()
        self.assigned: dict[str, str] = {}
        self.warnings: list[str] = []
        self.unresolved: list[str] = []

    def bind(self, owners: Mapping[Owner, Collection[str]]) -> None:
        """Match each line of the instructor's table of changes with the learner that the line names.

        Args:
            owners: All learners in the results, each with the names that they submitted under.
        """
        index = NameIndex[Owner]()
        for owner, other_names in owners.items():
            aliases = [alias for entry in owner.listed if not owner.is_group for alias in entry.aliases]
            index.add(owner, owner.name, [owner.id, *other_names, *aliases])
        self._spellings = {}
        for name in dict.fromkeys(name for name, _ in self._found):
            _, matches = index.find(name, Match.ACCENTS)
            if len(matches) == 1:
                self._spellings.setdefault(matches[0], []).append(name)
            elif matches:
                self._ambiguous.add(name)

    def of(self, owner: Owner, *scopes: str) -> Adjustment:
        """Return the sum of the instructor's changes to a learner's marks for these lessons or exercises.

        If several changes say whether the submission was late, the first one applies.
        """
        names = dict.fromkeys([owner.name, owner.id]) if self._spellings is None else self._spellings.get(owner, ())
        keys = [(name, scope) for scope in scopes for name in names if (name, scope) in self._found]
        self._used.update(keys)
        found = [self._found[key] for key in (keys if self._adds_up else keys[:1])]
        return Adjustment(
            points=sum(one.points for one in found),
            late=next((one.late for one in found if one.late is not None), None),
            comment="; ".join(one.comment for one in found if one.comment),
            confirmed=any(one.confirmed for one in found),
            excused=any(one.excused for one in found),
        )

    @property
    def unused(self) -> dict[str, str]:
        """The warnings about lines of changes.csv that had no effect.

        Each key is a warning, and its value is the lesson or exercise that the line names.
        """
        messages = {}
        for name, scope in self._found:
            if (name, scope) not in self._used:
                reason = (
                    "fits several learners; use an ID" if name in self._ambiguous else "does not appear in the results"
                )
                place = f"{self._file_name} for {scope}" if scope else self._file_name
                messages[f"{name}: is listed in {place}, but {reason}"] = scope
        return messages


def read_changes(folder: Path, named: Path | None = None) -> Adjustments:
    """Read the instructor's changes to marks from a results folder. If it has no changes.csv, create an empty one.

    Args:
        named: A table to read instead. It keeps the rules of the first release, which had only this option: a line for
            one lesson replaces a line for all lessons, and a repeated line replaces the earlier one.

    Raises:
        LearnerError: The file cannot be read, or a line is not understood.
    """
    path = folder / CHANGES
    if not path.exists() or not path.stat().st_size:
        folder.mkdir(parents=True, exist_ok=True)
        path.write_text(HEADER, "utf-8")
    table = _table(path)
    if (folder / WORKBOOK).exists():
        if table.rows:
            raise LearnerError(f"{folder} has both {CHANGES} and {WORKBOOK}.", do="delete the one that is out of date")
        path = folder / WORKBOOK
        table = _table(path)
    if named is None or named.resolve() == path.resolve():
        return _parsed(path, table, adds_up=named is None)
    changes = _parsed(named, _table(named), adds_up=False)
    if table.rows:
        changes.warnings.append(f"{path.name} in the results folder was ignored, because --changes names {named.name}.")
    return changes


def _parsed(path: Path, table: Table, adds_up: bool) -> Adjustments:
    columns = _columns(path, table)
    found: dict[tuple[str, str], Adjustment] = {}
    changes = Adjustments(found, path.name, adds_up)
    for row in table.rows:
        where = f"{path}, line {row.line}"
        cells = _cells(where, table, row, columns)
        learner = printable(" ".join(cells["learner"].split()))
        if not any(cells.values()):
            continue
        if not learner:
            raise LearnerError(f"{where} names no learner.", do="write a name or an ID in the first column")
        scope = _scope(where, cells["lesson"])
        change = _adjustment(where, cells, is_exercise="." in scope)
        if cells["belongs_to"]:
            changes.assigned[learner] = cells["belongs_to"]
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


def _table(path: Path) -> Table:
    def score(header: Sequence[str], below: Sequence[str]) -> int:
        known = {COLUMNS.get(letters(name)) for name in header} - {None}
        return len(known) if "learner" in known else 0

    return spreadsheets.read(path, score, expected='column named "learner"')


def _columns(path: Path, table: Table) -> dict[str, int]:
    columns: dict[str, int] = {}
    for column, title in enumerate(table.header):
        name = COLUMNS.get(letters(title))
        if name and not title.startswith("#") and columns.setdefault(name, column) != column:
            raise LearnerError(f"{path} has two columns for {name}.", do="merge them")
    return columns


def _cells(where: str, table: Table, row: Row, columns: Mapping[str, int]) -> dict[str, str]:
    """Return a row's cells by column name. If unquoted commas split the comment into several cells, rejoin them."""
    cells = {name: row.cell(columns.get(name)) for name in COLUMNS.values()}
    if not table.overflows(row):
        return cells
    comment = columns.get("comment")
    points = columns.get("points")
    splits_number = points is not None and bool(re.fullmatch(r"[+-]?\d+,\d+", ",".join(row.cells[points : points + 2])))
    if comment != len(table.header) - 1 or (splits_number and table.separator == ","):
        raise LearnerError(
            f"{where} has more cells than the header has columns.",
            do='put a cell that contains a comma in quotation marks, as in "0,5" or "Doe, Jane"',
        )
    separator = table.separator or ","
    return {**cells, "comment": separator.join(row.cells[comment:]).rstrip(f"{separator} ").strip()}


def _scope(where: str, text: str) -> str:
    """Normalize a lesson number or an exercise ID, such as "1" to "01". Return "" if `text` means all lessons."""
    if text.lower() in ("", "all"):
        return ""
    found = LESSON.fullmatch(text)
    if not found:
        raise LearnerError(
            f"{where}: {text!r} is not a lesson or an exercise.",
            cause="a spreadsheet turned the number into a date, or a name contains a comma and has no quotation marks",
            do="write a lesson such as 12 or an exercise such as 12.1, and format the column as text",
        )
    return ".".join(filter(None, [found["lesson"].zfill(2), found["exercise"]]))


def _adjustment(where: str, cells: Mapping[str, str], is_exercise: bool) -> Adjustment:
    excused = cells["points"].lower() in EXCUSED
    points = 0.0 if excused else spreadsheets.number(cells["points"].lstrip("'") or "0")
    if points is None:
        raise LearnerError(f"{where}: {cells['points']!r} is not a number.", do="write a number such as -1 or 0.5")
    late = cells["late"].lower()
    if late and late not in LATE:
        raise LearnerError(f"{where}: late is {cells['late']!r}.", do="write yes or no, or leave the cell empty")
    if is_exercise and (late or excused):
        what = "lateness" if late else "an excuse"
        raise LearnerError(f"{where}: {what} applies to a lesson, not to a single exercise.", do="name the lesson")
    confirmed = bool(cells["points"]) and not points and not late and not excused
    return Adjustment(points, LATE.get(late), cells["comment"], confirmed, excused)
