"""Migrate the tables of a results folder in format 6 or earlier, so that every name keeps its spelling.

Those formats read each line of a table as UTF-8, or else as Windows-1252. A name that is now read differently would
lose its marks and decisions.
"""

from __future__ import annotations

import codecs
import contextlib
import re
from pathlib import Path

from labsupport.errors import LabError
from labsupport.files import write_atomically
from labsupport.grading.intake import instructor, spreadsheets, table_text
from labsupport.grading.policy.file import PolicyFile
from labsupport.publish import backups

# Those formats refused a line with these signs of another code page, so such a table has no reading to keep.
REFUSED = re.compile(r"\ufffd|[^\x00-\x7f]{4}|[ƒ†‡ˆ‰˜Ÿ¤¦¨¬¯¸]|[a-z][ŠŒŽÀ-Þ‘]|[A-Za-z][£¥³¹¾±¶][a-z]")


def store_tables_as_utf8(folder: Path) -> None:
    """Convert the recorded class lists, and those of the instructor's own tables whose reading would change."""
    for path in folder.glob("record/classes/*"):
        if text := _earlier_reading(path):
            write_atomically(path, text)
    for path in _own_tables(folder):
        if (text := _earlier_reading(path)) and text != _present_reading(path):
            backups.back_up([path], folder, source=path.parent)
            write_atomically(path, table_text.for_excel(text))


def _own_tables(folder: Path) -> list[Path]:
    """Return the tables of decisions and of marks, which every run reads from the instructor's own files."""
    policy = PolicyFile(folder)
    names = [policy.get("changes") or instructor.CHANGES]
    assignments = policy.get("assignments")
    if isinstance(assignments, dict):  # `PolicyFile.policy` reports any mistake after the migration.
        names += [rules.get("marks") for rules in assignments.values() if isinstance(rules, dict)]
    paths = [folder / name for name in names if isinstance(name, str)]
    return [path for path in paths if path.is_file()]


def _earlier_reading(path: Path) -> str:
    """Return the text of a table that has lines in Windows-1252, or "" for any other file."""
    data = path.read_bytes()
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
            if REFUSED.search(lines[-1]):
                return ""
    return "" if is_utf8 else "".join(lines)


def _present_reading(path: Path) -> str:
    with contextlib.suppress(LabError):
        return table_text.decoded(path, path.read_bytes()).text
    return ""
