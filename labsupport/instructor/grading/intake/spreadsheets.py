"""Read a table in any of the forms in which a spreadsheet, an LMS or a text editor saves it.

The file's contents decide how it is read, not its extension. These tables come from the instructor, so unlike
submissions they are parsed outside the sandbox.
"""

from __future__ import annotations

import csv
import dataclasses
import io
import re
import unicodedata
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.errors import LearnerError
from labsupport.instructor.grading.intake import table_text, workbooks
from labsupport.instructor.grading.intake.table_text import SAVE_AS_UTF8

SEPARATORS = ",;\t|"
MAX_TITLE_ROWS = 30
ZIP_MAGIC = b"PK\x03\x04"
OLD_EXCEL_MAGIC = b"\xd0\xcf\x11\xe0"
SEPARATOR_LINE = re.compile(r'"?sep=(.)"?[,;\t]*(?=[\r\n])', re.IGNORECASE)
INVISIBLE = dict.fromkeys(map(ord, "\ufeff\u200b\u200e\u200f\u202a\u202c\u2060\x1a"))
NUMBER = re.compile(r"[+-]?(?:\d+[.,]?\d*|[.,]\d+)(?:[eE][+-]?\d{1,2})?")


class Row(NamedTuple):
    """One row of a table, with the number of the line on which it starts."""

    line: int
    cells: Sequence[str]

    def cell(self, column: int | None) -> str:
        """Return the trimmed text of a cell, or an empty string if the table or the row lacks that column."""
        return "" if column is None or column >= len(self.cells) else _trimmed(self.cells[column])


@dataclasses.dataclass(frozen=True)
class Table:
    """A header and the rows below it.

    Attributes:
        header: The trimmed column names.
        rows: The rows, without empty rows, comment lines and repetitions of the header. A row may be longer than the
            header.
        separator: The character between the cells, or an empty string in a workbook.
    """

    header: Sequence[str]
    rows: Sequence[Row]
    separator: str

    def overflows(self, row: Row) -> bool:
        """Return whether a row has text beyond the last column."""
        return any(cell.strip() for cell in row.cells[len(self.header) :])


# A function of this type rates a possible header row, given that row and the row below it. It returns a higher score
# for more known column names, and 0 if the row is not a header.
HeaderScore = Callable[[Sequence[str], Sequence[str]], int]


def read(path: Path, score: HeaderScore, expected: str) -> Table:
    """Read the table in a file. The header is the row near the top that the function `score` rates highest.

    Args:
        expected: What the header must contain, for the error message.

    Raises:
        LearnerError: The file cannot be read, or has no such header.
    """
    try:
        workbooks.refuse_if_too_large(path, path.stat().st_size)
        data = path.read_bytes()
    except OSError as error:
        raise LearnerError(f"{path} cannot be opened: {error.strerror}.", do="check the file's path") from None
    if data.startswith(OLD_EXCEL_MAGIC):
        raise LearnerError(f"{path} is an .xls workbook, or a workbook with a password.", do=SAVE_AS_UTF8)
    if data.startswith(ZIP_MAGIC):
        sheets = _sheets(path, data)
        tables = {title: table for title, rows in sheets.items() if (table := _table(rows, score, ""))}
        if len(tables) > 1:
            raise LearnerError(
                f"{path} has a table on several sheets: {', '.join(tables)}.", do="put all rows on one sheet"
            )
        if tables:
            return next(iter(tables.values()))
        rows = next(iter(sheets.values()), [])
    else:
        text = table_text.decoded(path, data)
        if table := _text_table(path, text, score):
            return table
        rows = _rows(path, text, ",")
    first = next((",".join(row.cells) for row in rows if any(row.cells)), "")
    found = f"Its first line is {first[:100]!r}." if first else "The file is empty."
    raise LearnerError(f"{path} has no {expected}. {found}", do=f"add a header row with a {expected}")


def rewritten(
    path: Path, table: Table, header: list[str], replaced: Mapping[int, list[str]], added: Sequence[list[str]]
) -> bytes:
    """Return the contents of `table`'s file with a wider header, rows replaced by line number, and rows added.

    Title rows, comment lines and the separator stay. A replaced row without any text is removed.
    """
    data = path.read_bytes()
    if not table.separator:
        return _rewritten_workbook(path, table, header, replaced, added)
    text = table_text.decoded(path, data)
    declared = found[0] if (found := SEPARATOR_LINE.match(text)) else ""
    output = io.StringIO()
    writer = csv.writer(output, delimiter=table.separator)
    own_lines = {row.line for row in table.rows}
    for row in _rows(path, text.removeprefix(declared), table.separator):
        if row.line not in own_lines and _header(row) == table.header:
            writer.writerow(header)
        elif row.line not in replaced or any(replaced[row.line]):
            writer.writerow(replaced.get(row.line, row.cells))
    writer.writerows(added)
    return (declared + output.getvalue()).encode(table_text.FOR_EXCEL)


def _rewritten_workbook(
    path: Path, table: Table, header: list[str], replaced: Mapping[int, list[str]], added: Sequence[list[str]]
) -> bytes:
    data = path.read_bytes()
    changes = {}
    for title, rows in _sheets(path, data).items():
        if headers := {row.line: header for row in rows if _header(row) == table.header}:
            changes[title] = {**headers, **replaced, **dict(enumerate(added, rows[-1].line + 1))}
    return workbooks.edited(path, data, changes)


def number(text: str) -> float | None:
    """Return the value of a number with a decimal point or a decimal comma, or None if the text is not a number."""
    text = re.sub(r"^([+-])\s+", r"\1", unicodedata.normalize("NFKC", text).replace("−", "-").replace("–", "-"))
    return float(text.replace(",", ".")) if NUMBER.fullmatch(text) else None


def _text_table(path: Path, text: str, score: HeaderScore) -> Table | None:
    """Parse delimited text with each possible separator, and return the table whose header scores best, or None.

    In a tie, the table with the fewest rows that are longer than the header wins.
    """
    separators = SEPARATORS
    if declared := SEPARATOR_LINE.match(text):
        separators = declared[1]
        text = text[declared.end() :]
    tables = [table for each in separators if (table := _table(_rows(path, text, each), score, each))]
    if not tables:
        return None

    def fit(table: Table) -> tuple[int, int]:
        below = table.rows[0].cells if table.rows else ()
        return score(table.header, below), -sum(map(table.overflows, table.rows))

    best = max(tables, key=fit)
    _refuse_unclosed_quote(path, text, best)
    return best


def _table(rows: Sequence[Row], score: HeaderScore, separator: str) -> Table | None:
    rows = [row for row in rows if any(map(_trimmed, row.cells))]
    top = [_header(row) for row in rows[: MAX_TITLE_ROWS + 2]]
    scores = [score(header, below) for header, below in zip(top, [*top[1:], []], strict=False)]
    if not any(scores):
        return None
    start = scores.index(max(scores))
    body = [row for row in rows[start + 1 :] if _header(row) != top[start] and not row.cell(0).startswith("# ")]
    return Table(top[start], body, separator)


def _header(row: Row) -> list[str]:
    cells = [_trimmed(cell) for cell in row.cells]
    while cells and not cells[-1]:
        cells.pop()
    return cells


def _trimmed(cell: str) -> str:
    """Return a cell's text without surrounding whitespace, and unwrap a value of the form ``="007"``.

    Exports use that form to protect leading zeros.
    """
    if cell.isascii() and (not cell or cell.isalnum()):  # Most cells are that simple, and translating is slow.
        return cell
    is_text = cell.startswith("\u2060")  # The review writes this word joiner before text that looks like a formula.
    cell = unicodedata.normalize("NFC", cell.translate(INVISIBLE)).strip()
    return cell[2:-1] if cell.startswith('="') and cell.endswith('"') and not is_text else cell


def _reader_options(text: str, separator: str) -> dict:
    has_space_before_quote = re.search(f'{re.escape(separator)} +"[^"]*"\\s*(?:{re.escape(separator)}|$)', text, re.M)
    return {"delimiter": separator, "skipinitialspace": bool(has_space_before_quote)}


def _rows(path: Path, text: str, separator: str) -> list[Row]:
    reader = csv.reader(io.StringIO(text, newline=None), **_reader_options(text, separator))
    rows = []
    line = 1
    try:
        for cells in reader:
            rows.append(Row(line, cells))
            line = reader.line_num + 1
    except csv.Error as error:
        raise LearnerError(f"{path}, line {line} cannot be read: {error}.", do=SAVE_AS_UTF8) from None
    return rows


def _refuse_unclosed_quote(path: Path, text: str, table: Table) -> None:
    """Raise `LearnerError` if a stray quotation mark has pulled the following lines into one cell."""
    lines = io.StringIO(text, newline=None).readlines()
    options = _reader_options(text, table.separator)
    for row in table.rows:
        if line_breaks := sum(cell.count("\n") for cell in row.cells):
            try:
                next(csv.reader(lines[row.line - 1 : row.line + line_breaks], strict=True, **options))
            except csv.Error:
                raise LearnerError(
                    f"{path}, line {row.line} has a quotation mark that is not closed.", do="close it or remove it"
                ) from None


def _sheets(path: Path, data: bytes) -> dict[str, list[Row]]:
    """Return the rows of each visible sheet of a workbook, by the sheet's title."""
    return {title: [Row(*row) for row in rows.items()] for title, rows in workbooks.sheets(path, data).items()}
