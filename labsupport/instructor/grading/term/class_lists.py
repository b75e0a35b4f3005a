"""Keep a copy of every class list, because groups and Moodle's participant numbers change from week to week."""

from __future__ import annotations

import hashlib
import itertools
import os
from collections.abc import Iterable, Sequence
from pathlib import Path

from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.instructor.grading import record_paths
from labsupport.instructor.grading.intake import roster
from labsupport.instructor.grading.intake.people import People
from labsupport.instructor.grading.term.downloads import Download


def name_of(path: Path) -> str:
    """Return the name that a class list has in the record."""
    return hashlib.sha256(path.read_bytes()).hexdigest()[:12] + path.suffix


class ClassLists:
    """The class lists of a results folder, each named by a hash of its contents.

    Args:
        path: The current class list, or None.
        previous: The list to use if that file no longer exists.
        history: The lists of the earlier runs, in their order of arrival.
        recent: The earlier `self.recent`.

    Attributes:
        name: The name of the current list, or an empty string.
        is_repeated: Whether an earlier run has had a list with the same contents.
        recent: The names of all lists, the most recently given first. Unlike in `history`, a repeated list moves.
        everybody: The learners on all these lists. See `People.everybody`.
    """

    def __init__(
        self, out: Path, path: Path | None, previous: str, history: Sequence[str], recent: Sequence[str]
    ) -> None:
        self._folder = out / record_paths.CLASS_LISTS
        self._read = {"": roster.NO_ROSTER}
        self._contents = b""
        self.name = previous if path else ""
        if path and (path.exists() or not previous):
            self._add(path)
        self.is_repeated = self.name in history
        self.history = tuple(filter(None, dict.fromkeys([*history, self.name])))
        self.recent = tuple(filter(None, dict.fromkeys([self.name, previous, *recent, *reversed(self.history)])))
        earlier = list(dict.fromkeys([previous, *recent, *reversed(history)]))
        self._given_since = earlier[: earlier.index(self.name)] if self.is_repeated else []
        people = People()
        for name in self.history:
            self._read[name] = people.link(name, self[name])
        self.everybody = people.everybody(self.current)

    def _add(self, path: Path) -> None:
        """Make a file the current list. One that is on record is read from its copy, which is in Unicode."""
        if os.path.isfile(path) and os.access(path, os.R_OK) and (self._folder / (name := name_of(path))).exists():
            self.name = name
            return
        current = roster.read(path)
        self.name = name_of(path)
        self._read[self.name] = current
        self._contents = path.read_bytes()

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

    @property
    def canvas(self) -> list[roster.Roster]:
        """The gradebooks from Canvas since the last worksheet from Moodle, the most recently given first."""
        since = itertools.takewhile(lambda one: not one.worksheet, (self[name] for name in self.recent))
        return [one for one in since if one.is_canvas]

    @property
    def later_gradebook(self) -> Path | None:
        """The copy of a gradebook from Canvas that was given after the current one, and differs in a learner's row."""
        if not self.current.is_canvas:
            return None
        for name in (name for name in self._given_since if self[name].is_canvas):
            for entry in self[name].entries:
                own = self.current.counterpart(entry)
                if own and own.row.cells != entry.row.cells:
                    return self._folder / name
        return None

    def groups(self, download: Download) -> set[frozenset[str]]:
        """Return the learners in each group that a download was last graded with."""
        last = self.with_groups(download.class_lists[::-1])
        return {frozenset(entry.key for entry in members) for members in self[last].groups}

    def with_groups(self, names: Iterable[str]) -> str:
        """Return the first of these lists that has groups, or an empty string."""
        return next((name for name in names if self[name].groups), "")

    @property
    def latest_groups(self) -> list[list[roster.Entry]]:
        """The groups of the latest list that has any. Those in an earlier worksheet are only for its own assignment."""
        names = [name for name in self.recent if name == self.name or not self[name].worksheet]
        return self[self.with_groups(names)].groups if self.name else []

    def commit(self) -> None:
        """Store a copy of the current list."""
        if self._contents and not (self._folder / self.name).exists():
            self._folder.mkdir(parents=True, exist_ok=True)
            write_atomically(self._folder / self.name, self._contents)
