"""Keep a copy of every class list, because groups and Moodle's participant numbers change from week to week."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterable, Sequence
from pathlib import Path

from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.grading.intake import roster, spreadsheets, table_text
from labsupport.grading.intake.people import People
from labsupport.grading.term.downloads import Download


def name_of(path: Path) -> str:
    """Return the name that a class list has in the record."""
    return hashlib.sha256(path.read_bytes()).hexdigest()[:12] + path.suffix


class ClassLists:
    """The class lists of a results folder, each named by a hash of its contents.

    Args:
        path: The current class list, or None.
        previous: The list to use if that file no longer exists.
        history: The lists of the earlier runs, in their order of arrival.
        submitted: The names of this run's files. They decide the code page of the term's first list.

    Attributes:
        name: The name of the current list, or an empty string.
        warnings: What the instructor should check in a list that is new to the record.
        spellings: The words that decide the code page of a table.
        everybody: The learners on all these lists. See `People.everybody`.
    """

    def __init__(
        self, out: Path, path: Path | None, previous: str, history: Sequence[str], submitted: Iterable[str]
    ) -> None:
        self._folder = out / table_text.CLASS_LISTS
        self._read = {"": roster.NO_ROSTER}
        self._contents = b""
        self.name = previous if path else ""
        self.warnings: list[str] = []
        self.spellings = table_text.Spellings(out)
        if path and not any(history):
            self.spellings = table_text.Spellings(out, "\n".join(submitted))
        if path and (path.exists() or not previous):
            self._add(path)
        self.history = tuple(filter(None, dict.fromkeys([*history, self.name])))
        people = People()
        for name in self.history:
            self._read[name] = people.link(name, self[name])
        self.everybody = people.everybody(self.current)
        names = "\n".join(entry.name for entry in self.everybody.entries)
        self.spellings = table_text.Spellings(out, names)

    def _add(self, path: Path) -> None:
        """Make a file the current list. One that is on record keeps its reading, because the copy is in UTF-8."""
        if os.path.isfile(path) and os.access(path, os.R_OK) and (self._folder / (name := name_of(path))).exists():
            self.name = name
            return
        current = roster.read(path, self.spellings)
        self.name = name_of(path)
        self._read[self.name] = current
        self._contents = path.read_bytes()
        if decoded := spreadsheets.as_text(path, self.spellings):
            self._contents = decoded.text.encode()
            self.warnings = table_text.note(path, decoded)

    def __getitem__(self, name: str) -> roster.Roster:
        if name not in self._read:
            if not (self._folder / name).exists():
                raise LearnerError(f"{self._folder / name} is missing from the term's record.", do="restore it")
            self._read[name] = roster.read(self._folder / name)
        return self._read[name]

    @property
    def current(self) -> roster.Roster:
        """The latest class list. It is empty if the term has none."""
        return self[self.name]

    def groups(self, download: Download) -> set[frozenset[str]]:
        """Return the learners in each group of the last list that a download was graded with."""
        last = download.class_lists[-1] if download.class_lists else ""
        return {frozenset(entry.key for entry in members) for members in self[last].groups}

    def commit(self) -> None:
        """Store a copy of the current list."""
        if self._contents and not (self._folder / self.name).exists():
            self._folder.mkdir(parents=True, exist_ok=True)
            write_atomically(self._folder / self.name, self._contents)
