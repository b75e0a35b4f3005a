"""Edit single lines of changes.csv, and keep everything else that the instructor has written there."""

from __future__ import annotations

import collections
import re
from collections.abc import Mapping
from pathlib import Path

from labsupport.instructor.grading.intake import instructor, spreadsheets
from labsupport.instructor.grading.policy.rules import Policy

Key = instructor.Key
Cells = dict[str, str]  # A line's other cells by column, without the empty ones.
DECISION_COLUMNS = instructor.DECISION_COLUMNS
TEXT_COLUMNS = ("learner", "comment", "belongs_to")
FORMULA_START = re.compile(r"""(^|[,;\t\n])(?=[\s"]*[=+@-])""")
WORD_JOINER = "\u2060"  # It keeps a spreadsheet from seeing a formula or a number, and `spreadsheets.read` removes it.


class ChangesTable:
    """The table of decisions, as it was when this object was created.

    Attributes:
        lines: The decisions in the order of the file.
    """

    def __init__(self, path: Path, policy: Policy) -> None:
        self.path = path
        self._table = instructor.read_table(path)
        self._columns = instructor.columns_of(path, self._table)
        self._rows: dict[Key, list[spreadsheets.Row]] = collections.defaultdict(list)
        self._rejoined: dict[int, list[str]] = {}
        self.lines: dict[Key, Cells] = {}
        for row, key, cells in instructor.lines_of(path, self._table, policy):
            self._rows[key].append(row)
            if self._table.overflows(row):  # A new column would otherwise take the rest of the comment.
                self._rejoined[row.line] = [*row.cells[: self._columns["comment"]], cells["comment"]]
            earlier = self.lines.get(key, {})
            stated = {name: cells[name] for name in DECISION_COLUMNS if cells[name] and name != "belongs_to"}
            authors = "; ".join(filter(None, [earlier.get("belongs_to"), cells["belongs_to"]]))
            if line := (stated or earlier) | ({"belongs_to": authors} if authors else {}):
                self.lines[key] = line

    def edited(self, lines: Mapping[Key, Cells]) -> bytes:
        """Return the file's contents with these lines added or replaced. A line without cells is removed."""
        header = list(self._table.header)
        columns = dict(self._columns)
        written = {key: _with_key(key, cells) for key, cells in lines.items() if cells}
        for name in ("lesson", *(name for cells in written.values() for name in cells)):
            if name not in columns:
                columns[name] = len(header)
                header.append(name)
        replaced = dict(self._rejoined)
        added = []
        for key, cells in lines.items():
            rows = []
            for old in self._rows.get(key, ()):
                # The instructor's own columns stay, even if the decision is removed.
                notes = set(range(len(self._table.header))) - set(columns.values())
                replaced[old.line] = [old.cell(column) if column in notes else "" for column in range(len(header))]
                rows.append(replaced[old.line])
            if cells:
                if not rows:
                    rows.append([""] * len(header))
                    added.append(rows[0])
                for name, text in written[key].items():
                    is_text = name in TEXT_COLUMNS
                    rows[-1][columns[name]] = FORMULA_START.sub(rf"\1{WORD_JOINER}", text) if is_text else text
        return spreadsheets.rewritten(self.path, self._table, header, replaced, added)


def _with_key(key: Key, cells: Cells) -> Cells:
    """Return all cells of a line. A table gets the column version only when a line needs it."""
    learner, scope = key
    lesson, version = instructor.split_scope(scope)
    if "." in lesson and lesson.endswith("0"):  # A spreadsheet would save the number 60.10 as 60.1.
        lesson = WORD_JOINER + lesson
    return {"learner": learner, "lesson": lesson, **({"version": version} if version else {}), **cells}
