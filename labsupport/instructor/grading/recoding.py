"""Convert the tables of a results folder in format 7 or earlier to UTF-8, so that every name keeps its spelling.

Formats 1 to 6 read each line of a table as UTF-8, or else as Windows-1252. Format 7 chose a code page for each table,
so its record shows which one that was.
"""

from __future__ import annotations

import codecs
import contextlib
import re
from pathlib import Path

from labsupport.documents import backups
from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.instructor.grading import record_paths
from labsupport.instructor.grading.intake import instructor, spreadsheets, table_text
from labsupport.instructor.grading.policy.file import PolicyFile
from labsupport.instructor.grading.reports import tables

CODE_PAGES = ("cp874", *(f"cp{number}" for number in range(1250, 1259)), "cp932", "gb18030", "cp949", "big5hkscs")
JSON_ESCAPE = re.compile(r"\\[nrt]")
WORD = re.compile(r"[A-Za-z\x80-\U0010ffff]+")


def store_tables_as_utf8(folder: Path, old_format: int) -> None:
    """Convert the folder's own tables, after copying them to backups/.

    Raises:
        LearnerError: The code page of a table is not known. Nothing has been changed.
    """
    converted = {}
    for path in _own_tables(folder):
        data = path.read_bytes()
        if data.startswith((spreadsheets.ZIP_MAGIC, spreadsheets.OLD_EXCEL_MAGIC)):
            continue
        try:
            table_text.decoded(path, data)
        except LearnerError:
            text = _as_recorded(folder, data) if old_format == 7 else _line_by_line(data)
            if text is None:
                raise
            converted[path] = text
    if converted:
        backups.back_up(converted, folder)
    for path, text in converted.items():
        write_atomically(path, text.encode(table_text.FOR_EXCEL))


def _own_tables(folder: Path) -> list[Path]:
    """Return the recorded class lists, and the tables of decisions and of exams' marks that lie in the folder."""
    policy = PolicyFile(folder)
    assignments = policy.get("assignments")
    names = [instructor.CHANGES, policy.get("changes")]
    if isinstance(assignments, dict):
        names += [one.get("marks") for one in assignments.values() if isinstance(one, dict)]
    paths = {folder / name for name in names if isinstance(name, str)} | {*folder.glob(f"{record_paths.CLASS_LISTS}/*")}
    return sorted(path for path in paths if path.is_file() and folder.resolve() in path.resolve().parents)


def _line_by_line(data: bytes) -> str:
    lines = []
    for line in data.removeprefix(codecs.BOM_UTF8).splitlines(keepends=True):
        try:
            lines.append(line.decode("utf-8"))
        except UnicodeDecodeError:
            lines.append(line.decode("cp1252", "replace"))
    return "".join(lines)


def _as_recorded(folder: Path, data: bytes) -> str | None:
    """Return the one reading of a table in which every word is spelled as in a class list, or else as in the results.

    The class lists come first, because a warning in the results can quote a second spelling of a name.
    """
    readings = set()
    for code_page in CODE_PAGES:
        with contextlib.suppress(UnicodeDecodeError):
            readings.add(data.decode(code_page))
    known: set[str] = set()
    for pattern in (f"{record_paths.CLASS_LISTS}/*", tables.JSON_FILE):
        for path in folder.glob(pattern):
            known |= _words(JSON_ESCAPE.sub(" ", path.read_text("utf-8", "replace")))
        if len(agreeing := [text for text in readings if _words(text) <= known]) == 1:
            return agreeing[0]
    return None


def _words(text: str) -> set[str]:
    return {word.lower() for word in WORD.findall(text) if not word.isascii()}
