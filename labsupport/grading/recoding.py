"""Migrate the tables of a results folder in format 6 or earlier, so that every name keeps its spelling.

Those formats read each line of a table as UTF-8, or else as Windows-1252. A name that is now read differently would
lose its marks and decisions. The instructor's other tables then keep their reading through `table_text.Spellings`.
"""

from __future__ import annotations

import codecs
from pathlib import Path

from labsupport.files import write_atomically
from labsupport.grading.intake import instructor, spreadsheets, table_text


def store_tables_as_utf8(folder: Path) -> None:
    """Convert the recorded class lists, and changes.csv if only some of its lines are in UTF-8."""
    for path in folder.glob(f"{table_text.CLASS_LISTS}/*"):
        if text := _earlier_reading(path.read_bytes()):
            write_atomically(path, text)
    changes = folder / instructor.CHANGES
    data = changes.read_bytes() if changes.is_file() else b""
    text = _earlier_reading(data)
    if text and text != data.decode("cp1252", "replace") and "\ufffd" not in text:
        write_atomically(changes, table_text.for_excel(text))


def _earlier_reading(data: bytes) -> str:
    """Return the text of a table that has lines in Windows-1252, or "" for any other file."""
    if b"\0" in data or data.startswith(spreadsheets.ZIP_MAGIC):
        return ""  # This is UTF-16, UTF-32 or a workbook.
    lines = []
    is_utf8 = True
    for line in data.removeprefix(codecs.BOM_UTF8).splitlines(keepends=True):
        try:
            lines.append(line.decode("utf-8"))
        except UnicodeDecodeError:
            is_utf8 = False
            lines.append(line.decode("cp1252", "replace"))
    return "" if is_utf8 else "".join(lines)
