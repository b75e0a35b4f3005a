"""Record finished work in the results folder, so that an interrupted grader can resume.

Each line of the journal is the JSON array ``[KEY, VALUE]``, and a later line replaces an earlier one with the same key.
The first line states the format. `grading.migration` converts the journals of earlier releases.
"""

from __future__ import annotations

import contextlib
import json
import os
import weakref
from collections.abc import Iterator
from pathlib import Path
from typing import Any, TypeVar

from labsupport import formats
from labsupport.errors import disk_errors_explained
from labsupport.submissions import records

T = TypeVar("T")
FILE_NAME = "journal.jsonl"
READ_BUFFER_BYTES = 1 << 18
FORMAT = "format"
SEED = "seed"
FIRST_FORMAT = "migrated from format"
REPORTED = "reported changes of marks"
WARNINGS = "reported warnings"
PLAN = "reported assignments"
REMOTE_RUN = "unfinished run on other machines"


class Journal:
    """A persistent key-value store in the results folder that records finished grading work."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / FILE_NAME
        self._undecoded = _index(self._path)
        self._decoded: dict[str, Any] = {}
        if FORMAT not in self._undecoded:
            self.put(FORMAT, formats.RESULTS.current)
        self._reader = os.open(self._path, os.O_RDONLY)
        weakref.finalize(self, os.close, self._reader)

    def get(self, key: str, kind: type[T]) -> T | None:
        """Return the record with this key, or None if it is absent or damaged. The caller then redoes the work."""
        if key in self._undecoded:
            offset, length = self._undecoded.pop(key)
            with contextlib.suppress(ValueError):
                _, value = json.loads(os.pread(self._reader, length, offset).decode())
                self._decoded[key] = records.from_json(kind, value)
        return self._decoded.get(key)

    def put(self, key: str, record: object) -> None:
        """Append a record to the journal. It replaces any earlier record with the same key."""
        with disk_errors_explained("writing the journal", self._path), self._path.open("a", encoding="utf-8") as file:
            file.write(records.dumps([key, record]) + "\n")
        self._undecoded.pop(key, None)
        self._decoded[key] = record


def verdict_key(digest: str, exercise: str, seed: int) -> str:
    """Return the journal key for the verdict on one exercise of the notebook whose hash is `digest`."""
    return f"{exercise} in {digest}, seed {seed}"


def lines(path: Path) -> Iterator[Any]:
    """Yield the value of each complete, valid line in a journal of any format. A missing file has no lines."""
    if not path.exists():
        return
    with path.open("rb") as file:
        for line in file:
            if line.endswith(b"\n"):
                with contextlib.suppress(ValueError):
                    yield json.loads(line)


def is_entry(line: object) -> bool:
    """Return whether a parsed line of the journal has the form ``[KEY, VALUE]``."""
    return isinstance(line, list) and len(line) == 2 and isinstance(line[0], str)


def _index(path: Path) -> dict[str, tuple[int, int]]:
    """Return the offset and the length of each key's last line, without parsing the values.

    An incomplete last line, which a killed grader may have left, is removed. Otherwise the next line would be appended
    to it and be damaged too.
    """
    if not path.exists():
        return {}
    offsets = {}
    offset = 0
    decoder = json.JSONDecoder()
    with path.open("rb", buffering=READ_BUFFER_BYTES) as file:
        for line in file:
            if not line.endswith(b"\n"):
                os.truncate(path, offset)
            elif line.startswith(b'["'):
                with contextlib.suppress(ValueError):
                    key, _ = decoder.raw_decode(line.decode(), 1)
                    offsets[key] = offset, len(line)
            offset += len(line)
    return offsets
