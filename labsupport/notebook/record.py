"""Record the learner's exercise results, viewed hints and predictions in the progress file. This is a hidden file of
JSON lines beside the notebooks.

The file is only ever appended to, possibly by different releases, so each entry states its own format. Format 1 has no
"format" field and is otherwise the same as format 2. A file that contains a newer format is neither read nor written.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import json
import os
import pathlib
import sys
import time
from typing import Any

from labsupport import formats, locations
from labsupport.errors import LearnerError

FILE_NAME = locations.PROGRESS_FILE
ENVIRONMENT = "LAB_PROGRESS_FILE"

Entry = dict[str, Any]


@dataclasses.dataclass
class _KernelEntries:
    """The entries that this notebook kernel has added to one progress file.

    Attributes:
        written: The entries that are in the file.
        pending: The entries that could not be written yet, for example because the disk was full.
        has_warned: Whether the learner has been told that the file has an unsupported format.
    """

    written: list[Entry] = dataclasses.field(default_factory=list)
    pending: list[Entry] = dataclasses.field(default_factory=list)
    has_warned: bool = False


_kernel_entries: collections.defaultdict[pathlib.Path, _KernelEntries] = collections.defaultdict(_KernelEntries)


def path() -> pathlib.Path:
    """Return the path of the progress file, which is in lessons/ whichever folder of the course the kernel started in.

    The exception is a kernel in solutions/, which keeps its own file there, because its answers are not the learner's.
    LAB_PROGRESS_FILE overrides the path. Outside the course, the file is in the current directory.
    """
    if chosen := os.environ.get(ENVIRONMENT):
        return pathlib.Path(chosen)
    course = locations.enclosing_course()
    if course and pathlib.Path.cwd().is_relative_to(course / "solutions"):
        return course / "solutions" / FILE_NAME
    return locations.lessons_folder() / FILE_NAME


def path_in(lessons: pathlib.Path) -> pathlib.Path:
    """Return the path of the progress file for a folder of notebooks. LAB_PROGRESS_FILE overrides it."""
    return pathlib.Path(os.environ.get(ENVIRONMENT) or lessons / FILE_NAME)


def add(kind: str, **fields: Any) -> None:
    """Append an entry to the progress file. If writing fails, keep the entry in memory and retry on the next call."""
    own = _kernel_entries[path()]
    own.pending.append({"format": formats.PROGRESS.current, "kind": kind, "at": round(time.time(), 3), **fields})
    text = _read_text(path())
    if _parse_or_warn(text, path()) is None:
        return
    # A full disk or a crash may have left an incomplete last line, so start the new entry on a line of its own.
    separator = "\n" if text and not text.endswith("\n") else ""
    lines = "".join(json.dumps(entry, ensure_ascii=False) + "\n" for entry in own.pending)
    try:
        with path().open("a", encoding="utf-8") as file:
            file.write(separator + lines)
    except OSError:
        return
    own.written += own.pending
    own.pending = []


def entries(*kinds: str, file: pathlib.Path | None = None) -> list[Entry]:
    """Return the entries of some kinds, such as "check" or "hint", oldest first. The default `file` is `path()`.

    If the file's format is unsupported, return only the entries that this kernel has added.
    """
    file = file or path()
    own = _kernel_entries[file]
    stored = _parse_or_warn(_read_text(file), file)
    if stored is None:
        stored = own.written
    return [entry for entry in [*stored, *own.pending] if entry.get("kind") in kinds]


def own_entries() -> list[Entry]:
    """Return the entries that this kernel has added, oldest first."""
    own = _kernel_entries[path()]
    return [*own.written, *own.pending]


def stages_done(file: pathlib.Path | None = None) -> dict[str, int]:
    """Map each exercise with stages to the number of them that its latest check has passed."""
    checks = [entry for entry in entries("check", file=file) if isinstance(entry.get("stages_done"), int)]
    return {str(entry.get("exercise")): max(entry["stages_done"], 0) for entry in checks}


def require_readable() -> None:
    """Raise a `LearnerError` if this release of the course cannot read the format of the progress file."""
    _parse(_read_text(path()), path())


def _read_text(file: pathlib.Path) -> str:
    """Return the text of the progress file, preceded by any that an earlier release wrote in the folder above it."""
    text = _text_of(file)
    if file.parts[-2:] != ("lessons", FILE_NAME):
        return text
    earlier = _text_of(file.parent.parent / FILE_NAME)
    return f"{earlier}\n{text}" if earlier else text


def _text_of(file: pathlib.Path) -> str:
    try:
        return file.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return ""


def _parse(text: str, file: pathlib.Path) -> list[Entry]:
    """Return the entries in `text`, skipping damaged lines.

    Raises:
        LearnerError: An entry has a format that this release cannot read.
    """
    values = []
    for line in text.split("\n"):  # `splitlines` would also split at Unicode line separators inside a string.
        with contextlib.suppress(ValueError):
            values.append(json.loads(line))
    parsed = [value for value in values if isinstance(value, dict)]
    for entry in parsed:
        formats.PROGRESS.require_readable(entry.get("format", 1), file)
    return parsed


def _parse_or_warn(text: str, file: pathlib.Path) -> list[Entry] | None:
    """Return the entries in `text`. If its format is unsupported, warn the learner once and return None."""
    try:
        return _parse(text, file)
    except LearnerError as error:
        own = _kernel_entries[file]
        if not own.has_warned:
            own.has_warned = True
            print(f"{error}\nYou can continue, but new progress is lost when this kernel stops.", file=sys.stderr)
        return None
