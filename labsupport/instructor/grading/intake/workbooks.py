"""Read and edit the cells of an .xlsx workbook, without visiting the empty space between them."""

from __future__ import annotations

import io
import warnings
import zipfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from labsupport.errors import LearnerError
from labsupport.instructor.grading.intake.table_text import SAVE_AS_UTF8

MAX_BYTES = 20_000_000  # This limits a table's file, and the unpacked XML of a workbook.
# A row costs as much as its last cell is far to the right, even if that cell only has a format.
MAX_CELLS = 5_000_000
LAST_ROW = 1_048_576
SMALLER = "copy only the table's own rows and columns into a new file"

# This type holds the text of a sheet's cells, by the number of their row.
Sheet = Mapping[int, Sequence[str]]


def sheets(path: Path, data: bytes) -> dict[str, Sheet]:
    """Return the rows that have a value in each visible sheet, by the sheet's title.

    Raises:
        LearnerError: The file is not a workbook, or is too large.
    """
    found: dict[str, Sheet] = {}
    for title, rows in _filled_cells(path, data, for_editing=False).items():
        found[title] = {line: [_text(cell.value) for cell in cells] for line, cells in rows.items()}
    return found


def edited(path: Path, data: bytes, changes: Mapping[str, Sheet]) -> bytes:
    """Return a workbook in which some rows have new values. `changes` has them by the title of their sheet.

    Raises:
        LearnerError: The workbook has a formula.
    """
    import openpyxl

    for rows in _filled_cells(path, data, for_editing=True).values():
        if any(cell.data_type == "f" for cells in rows.values() for cell in cells):
            do = "replace them with their values"
            raise LearnerError(f"{path} has formulas, whose values an edit would lose.", do=do)
    workbook = openpyxl.load_workbook(io.BytesIO(data))
    for title, sheet in changes.items():
        for line, texts in sheet.items():
            if line > LAST_ROW:
                raise LearnerError(f"{path} has no room below the value in its last row.", do=SMALLER)
            _unmerge(workbook[title], line)
            for column, text in enumerate(texts, 1):
                workbook[title].cell(line, column).value = text or None
    output = io.BytesIO()
    workbook.save(output)
    return output.getvalue()


def _unmerge(sheet: Any, line: int) -> None:
    """Give a row cells of its own. Only the first of several merged cells can hold a value, and it keeps that."""
    for merged in [one for one in sheet.merged_cells.ranges if one.min_row <= line <= one.max_row]:
        sheet.unmerge_cells(merged.coord)


def _filled_cells(path: Path, data: bytes, for_editing: bool) -> dict[str, dict[int, Sequence[Any]]]:
    """Return each sheet's rows up to their last value. An edit also needs the hidden sheets and the formulas."""
    import openpyxl  # The import is slow, and most runs do not need it.

    try:
        members = zipfile.ZipFile(io.BytesIO(data)).infolist()
        refuse_if_too_large(path, sum(member.file_size for member in members if member.filename.endswith(".xml")))
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # The warnings are about styles and other features that hold no data.
            workbook = openpyxl.load_workbook(io.BytesIO(data), read_only=True, data_only=not for_editing)
            wanted = [sheet for sheet in workbook.worksheets if for_editing or sheet.sheet_state == "visible"]
            return {sheet.title: _filled_rows(path, sheet) for sheet in wanted}
    except LearnerError:
        raise
    except Exception:  # The library raises errors of many types for a file that is not a workbook.
        raise LearnerError(
            f"{path} is not an .xlsx workbook.",
            cause="it is an OpenDocument or Numbers file, another zip file, or damaged",
            do=SAVE_AS_UTF8,
        ) from None


def _filled_rows(path: Path, sheet: Any) -> dict[int, Sequence[Any]]:
    sheet.reset_dimensions()  # Otherwise every row is padded to the rectangle that the file declares.
    rows = {}
    visited = 0
    for line, cells in enumerate(sheet.iter_rows(), 1):
        visited += len(cells)
        if visited > MAX_CELLS:
            raise LearnerError(
                f"{path} has more than {MAX_CELLS:,} cells on the sheet {sheet.title}, which is the limit.",
                cause=f"its rows have values or formats as far to the right as {cells[-1].coordinate}",
                do=SMALLER,
            )
        if filled := [cell.column for cell in cells if cell.value is not None]:
            rows[line] = cells[: filled[-1]]
    return rows


def refuse_if_too_large(path: Path, size: int) -> None:
    """Raise `LearnerError` if a table of `size` bytes is beyond the limit."""
    if size > MAX_BYTES:
        raise LearnerError(
            f"{path} holds {size:,} bytes, and the limit for a table is {MAX_BYTES:,}.",
            cause="it is another file than you meant, or has many cells that only have a format",
            do=SMALLER,
        )


def _text(value: object) -> str:
    if isinstance(value, float):
        return f"{value:.15g}"
    return "" if value is None else str(value)
