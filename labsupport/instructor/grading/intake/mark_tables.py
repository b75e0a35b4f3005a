"""Read the marks of an assignment that has no notebooks, such as a printed exam.

The table names its learners as a class list does, and has one more column with their marks.
"""

from __future__ import annotations

import collections
import dataclasses
import re
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path

from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.instructor.grading.intake import roster, spreadsheets
from labsupport.instructor.grading.intake.instructor import EXCUSED, NO_CHANGE, Adjustment
from labsupport.instructor.grading.intake.names import Match, NameIndex, letters, share_a_word
from labsupport.instructor.grading.intake.people import SHORTEST_PERSONAL_ID, Addressees
from labsupport.instructor.grading.intake.roster import Entry
from labsupport.instructor.grading.intake.spreadsheets import Table
from labsupport.instructor.grading.intake.submissions import Owner, by_key, index_of
from labsupport.instructor.grading.intake.table_text import FOR_EXCEL
from labsupport.instructor.grading.policy.rules import Assignment

NAMES = (*roster.FULL_NAME, *roster.FIRST_NAME, *roster.LAST_NAME, *roster.USERNAME)
NUMBERS = (*roster.ID, *roster.OTHER_ID)
MARK = ("mark", "points", "score", "grade")
# These titles count only if the table has none of those above, because "note", for example, may hold remarks.
OTHER_MARK = ("marks", "result", "total", "punkte", *roster.GRADE)
MAXIMUM_IN_TITLE = re.compile(r"\s*(?:[(\[/]|out of\b).*", re.IGNORECASE)
COMMENT = ("comment", "comments")


@dataclasses.dataclass
class MarkTable:
    """The marks in a table by learner, and a line for each row that the instructor must correct."""

    marks: dict[Owner, Adjustment] = dataclasses.field(default_factory=dict)
    problems: list[str] = dataclasses.field(default_factory=list)

    def of(self, owner: Owner) -> Adjustment:
        """Return a learner's mark, which is false if the table has none."""
        return self.marks.get(owner, NO_CHANGE)


def read(
    path: Path,
    assignment: Assignment,
    owners: Collection[Owner],
    addressees: Addressees,
) -> MarkTable:
    """Return the marks in a table for the learners `owners`. A row with an empty mark is left out.

    Raises:
        LearnerError: The table cannot be read, or has a row that is not understood.
    """
    rows = list(_rows(path, assignment))
    times = collections.Counter(entry.name for entry, _ in rows)
    index = index_of(owners)
    listed = by_key(owners)
    found = MarkTable()
    lines: dict[Owner, int] = {}
    for entry, mark in rows:
        identifiers = [one for one in (entry.id, *entry.aliases) if one]
        name = f"{entry.name} ({identifiers[0]})" if identifiers and times[entry.name] > 1 else entry.name
        where = f"{name}: is listed in {path.name} for {assignment.name}"
        named = _named(index, entry.name)
        matches, others = _identified(index, entry.name, named, identifiers)
        if others:
            found.problems.append(f"{where}, but with the ID of {others[0].name}; correct line {entry.row.line}")
            if f"{assignment.name}: {name}" not in addressees.known:
                continue
        if len(matches) != 1:
            # Of several rows with one name, only the IDs can tell which one is meant for a learner.
            matches = addressees.resolve(
                name, assignment.name, matches or (named if name == entry.name else []), listed
            )
        if len(matches) != 1:
            found.problems.append(f"{where}, but {_why_unmatched(index, entry.name, matches)}")
            continue
        [owner] = matches
        if lines.setdefault(owner, entry.row.line) != entry.row.line:
            raise LearnerError(
                f"{path}, line {entry.row.line} repeats {owner.name} of line {lines[owner]}, as both fit one learner.",
                do="give each learner one row, and add an ID where two learners have the same name",
            )
        found.marks[owner] = dataclasses.replace(mark, lines=(f"{path.name}: {mark.mark}",))
    return found


def create_if_missing(path: Path) -> None:
    """Write a table without rows, for an assignment whose first marks were entered in the review."""
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(path, "learner,mark,comment\n".encode(FOR_EXCEL))


def _named(index: NameIndex[Owner], name: str) -> list[Owner]:
    """Return the learners with this name. "Li, Wei" means Wei Li, even if the class also has a Li Wei."""
    last, comma, first = name.partition(",")
    spelling = f"{first.strip()} {last}" if comma else name
    return index.matching(name, Match.EXACT) or index.find(spelling, Match.WORD_ORDER)[1]


def _identified(
    index: NameIndex[Owner], name: str, named: Sequence[Owner], identifiers: Sequence[str]
) -> tuple[list[Owner], list[Owner]]:
    """Return the learners whom a row's IDs identify, or else those whose IDs contradict the row's name."""
    holders = {owner: one for one in identifiers for owner in index.matching(one, Match.ALIAS)}
    if named:
        agreeing = [owner for owner in holders if owner in named]
    else:
        agreeing = [owner for owner, one in holders.items() if _is_personal(one) and _may_be(name, owner, identifiers)]
    return agreeing, [] if agreeing else [owner for owner, one in holders.items() if _is_personal(one)]


def _is_personal(identifier: str) -> bool:
    """Return whether an identifier is more than the number of a row or a seat."""
    return not identifier.isdecimal() or len(identifier) >= SHORTEST_PERSONAL_ID


def _may_be(name: str, owner: Owner, identifiers: Sequence[str]) -> bool:
    return name in identifiers or share_a_word(name, owner.name)


def _why_unmatched(index: NameIndex[Owner], name: str, matches: Sequence[Owner]) -> str:
    if matches:
        return "fits several learners; use an ID"
    similar = index.find(name)[1]
    advice = f"; if this is {similar[0].name}, write that name or add an ID" if len(similar) == 1 else ""
    return f"does not appear in the results{advice}"


def _rows(path: Path, assignment: Assignment) -> Iterator[tuple[Entry, Adjustment]]:
    """Yield the learner and the mark of each row that has a mark."""

    def score(header: Sequence[str], below: Sequence[str]) -> int:
        return int(bool(_columns(header, (*NAMES, *NUMBERS)) and _mark_columns(header, assignment)))

    table = spreadsheets.read(path, score, expected='column named "learner" beside one named "mark"')
    column = _mark_column(path, table, assignment)
    comment = next(iter(_columns(table.header, COMMENT)), None)
    identifying = _columns(table.header, (*NAMES, *NUMBERS))
    entries = {entry.row.line: entry for entry in roster.entries_of(table)}
    for row in table.rows:
        where = f"{path}, line {row.line}"
        text = row.cell(column)
        if table.overflows(row):
            do = 'put a cell that contains a comma in quotation marks, as in "7,5" or "Doe, Jane"'
            raise LearnerError(f"{where} has more cells than the header has columns.", do=do)
        if text and not any(map(row.cell, identifying)):
            raise LearnerError(f"{where} names no learner.", do="give each learner one row, with a name or an ID")
        entry = entries.get(row.line)
        if not text or not entry or roster.SUMMARY_ROW.fullmatch(entry.name):
            continue
        mark = spreadsheets.number(text)
        is_excused = text.lower() in EXCUSED
        if not is_excused and (mark is None or not 0 <= mark <= assignment.points):
            do = f"write a number from 0 to {assignment.points}, or EX"
            raise LearnerError(f"{where}: {text!r} is not a mark for {assignment.name}.", do=do)
        yield entry, Adjustment(mark=mark, comment=row.cell(comment), excused=is_excused)


def _mark_column(path: Path, table: Table, assignment: Assignment) -> int:
    """Return the column of marks. With numbers in both "points" and "score", for example, either may be the maximum."""
    columns = _mark_columns(table.header, assignment)
    filled = [one for one in columns if any(spreadsheets.number(row.cell(one)) is not None for row in table.rows)]
    titles = [letters(table.header[one]) for one in filled]
    if len(titles) > 1 and titles.count("mark") != 1:
        do = 'give the title "mark" to the one that counts'
        raise LearnerError(f"{path} has numbers in the columns {' and '.join(titles)}.", do=do)
    return columns[0]


def _mark_columns(header: Sequence[str], assignment: Assignment) -> list[int]:
    """Return the columns that may hold the marks, the likeliest first."""
    shortened = [MAXIMUM_IN_TITLE.sub("", title) for title in header]
    own = list(filter(None, map(letters, (assignment.name, assignment.title))))
    return _columns(header, MARK) or _columns(shortened, (*own, *MARK, *OTHER_MARK))


def _columns(header: Sequence[str], titles: Sequence[str]) -> list[int]:
    """Return the columns with these titles, in the order of `titles`."""
    present = list(map(letters, header))
    return [column for title in dict.fromkeys(titles) for column, name in enumerate(present) if name == title]
