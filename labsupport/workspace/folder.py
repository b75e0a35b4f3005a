"""Bring the files of a working folder up to date, without losing any of the learner's work.

Three rules make an update safe to interrupt. The record learns a version before any file of that version is written.
An edited file is copied to backups/ before it changes. Every file is replaced atomically.

JupyterLab may save a notebook at any moment, so a file is replaced or removed only while it has the content that the
update has read.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import json
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path, PurePosixPath

from labsupport import formats, locations
from labsupport.documents import backups, resuming, versions
from labsupport.errors import DISK_ERRORS, LearnerError, SetupError
from labsupport.files import locked, write_atomically
from labsupport.workspace import corrections, merge, swap, trust


@dataclasses.dataclass
class Record:
    """The content of a folder's `.lab-course.json`.

    Attributes:
        version: The version of the course that last updated the folder.
        given: Every version of every file that the folder has been given.
        applied: For each file, the digest of the version that it was last updated to.
        imported: The digests of the files that were carried over from other folders.
        starters: The source of every exercise cell that the folder has been given, by the cell's digest.
    """

    version: str = formats.VERSION
    given: versions.Versions = dataclasses.field(default_factory=dict)
    applied: dict[str, str] = dataclasses.field(default_factory=dict)
    imported: list[str] = dataclasses.field(default_factory=list)
    starters: dict[str, str] = dataclasses.field(default_factory=dict)

    @classmethod
    def load(cls, folder: Path) -> Record:
        """Return a folder's record, or an empty one if it has none.

        Raises:
            LearnerError: The record is damaged, or has a newer format.
        """
        path = folder / locations.RECORD_FILE
        if not path.exists():
            return cls()
        try:
            fields = json.loads(path.read_bytes())
            formats.WORKING_FOLDER.require_readable(fields["format"], path)
            given = {
                name: {key: dict(cells) for key, cells in found.items()} for name, found in fields["given"].items()
            }
            starters = {key: str(source) for key, source in fields.get("starters", {}).items()}
            return cls(str(fields["version"]), given, dict(fields["applied"]), list(fields["imported"]), starters)
        except (ValueError, TypeError, KeyError, AttributeError):
            command = "labsupport init ." if locations.INSTALLED else "python3 -m labsupport update"
            raise LearnerError(
                f"{path} is damaged, so the lessons were not updated.",
                do=f"restore it from a backup, or remove it and run `{command}` in its folder",
            ) from None

    def dumps(self) -> bytes:
        """Return the content of the record's file."""
        return json.dumps({"format": formats.WORKING_FOLDER.current, **dataclasses.asdict(self)}).encode() + b"\n"


class Folder:
    """A working folder during one update. Create it with `opened`.

    Attributes:
        changed: The number of files that were added, replaced or removed and had no edits.
        notes: One message for each file that had edits.
        problems: An error for each file that could not be updated.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.record = Record.load(path)
        self.known = versions.released()
        versions.extend(self.known, self.record.given)
        self.changed = 0
        self.notes: list[str] = []
        self.problems: list[LearnerError] = []

    def learn(self, files: Mapping[str, bytes]) -> None:
        """Record the versions of some unedited files."""
        for name, data in files.items():
            try:
                versions.add(self.record.given, {name: data})
            except (ValueError, KeyError, TypeError):  # An instructor's notebook may be empty, or lack cell IDs.
                self.record.given.setdefault(name, {})[versions.digest(data)] = {}
        self.record.starters |= corrections.starters_in(files[name] for name in files if name.endswith(".ipynb"))
        versions.extend(self.known, self.record.given)
        self.save_record()

    def assume_applied(self, files: Mapping[str, bytes]) -> None:
        """Record that the folder's lessons stem from these versions, and that Git manages all other files."""
        self.record.applied = {name: versions.digest(data) for name, data in files.items()}
        self.save_record()

    def update(self, files: Mapping[str, bytes]) -> None:
        """Bring the folder to the version of the course that consists of `files`."""
        self.learn(files)
        for name, new in files.items():
            with self.reporting_problems(name):
                self._update_file(name, new)
                self.record.applied[name] = versions.digest(new)
        for name in sorted(self.record.applied.keys() - files.keys()):
            old = self.read(name)
            is_inside = (self.path / name).resolve().is_relative_to(self.path.resolve())
            if old is not None and is_inside and self.is_unedited(name, old) and swap.remove(self.path / name, old):
                self.changed += 1
            del self.record.applied[name]
        self.record.version = formats.VERSION
        self.save_record()

    def is_unedited(self, name: str, data: bytes) -> bool:
        """Return whether `data` is a version of the file `name` that the course gave out."""
        return versions.digest(data) in self.known.get(name, {})

    def merged(self, name: str, old: bytes, new: bytes) -> merge.Merged:
        """Return the notebook `new` with the work from `old`.

        Raises:
            merge.Damaged: One of them is not a notebook.
        """
        notebook = merge.parse(old, name)
        base = self.known[name][self._base_version(name, notebook, new)]
        return merge.merge(notebook, merge.parse(new, name), base, self.record.starters)

    def needs_merge(self, name: str, old: bytes, new: bytes) -> bool:
        """Return whether the edited notebook `old` stems from another version than `new`, or has clashing ids."""
        notebook = merge.parse(old, name)
        newest = merge.parse(new, name)
        if merge.has_duplicate_ids(notebook) or merge.lacks_tags(notebook, newest):
            return True
        if resuming.marks_in(newest) not in ({}, resuming.marks_in(notebook)):  # The cells' digests do not show these.
            return True
        return self._base_version(name, notebook, new) != versions.digest(new)

    def replace_with_merged(self, name: str, old: bytes, merged: merge.Merged) -> None:
        """Back up a notebook whose content is `old`, replace it, and note what was carried over."""
        backup = self.replace(name, old, merged.data)
        self.notes.append(f"{name}: {merged.summary()} Backup: {backup}")

    def replace(self, name: str, old: bytes, new: bytes) -> str:
        """Back up a file whose content is `old`, replace it, and return the backup's name."""
        backup = self.back_up(name, old)
        if name.endswith(".ipynb"):
            trust.carry(old, new)
        self.exchange(name, old, new)
        return backup

    def exchange(self, name: str, old: bytes, new: bytes | None) -> None:
        """Replace a file whose content is `old`, or remove it if `new` is None.

        Raises:
            LearnerError: Another program has saved the file since it was read.
        """
        path = self.path / name
        if not (swap.remove(path, old) if new is None else swap.replace(path, old, new)):
            raise LearnerError(f"{name} was saved during the update, and was left as it is.", do="update again")

    def back_up(self, name: str, data: bytes) -> str:
        """Save a copy of the file `name`, and return the copy's name."""
        backup = f"{self._backup_directory}/{name}"
        while (self.path / backup).exists():
            backup = with_label(backup, "later")
        self.write(backup, data)
        return backup

    def read(self, name: str) -> bytes | None:
        """Return the content of a file, or None if it does not exist."""
        try:
            return (self.path / name).read_bytes()
        except FileNotFoundError:
            return None

    def write(self, name: str, data: bytes) -> None:
        """Create or replace a file atomically and durably."""
        path = (self.path / name).resolve()
        path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(path, data)

    def save_record(self) -> None:
        """Write the record if it has changed."""
        if self.read(locations.RECORD_FILE) != self.record.dumps():
            self.write(locations.RECORD_FILE, self.record.dumps())

    @contextlib.contextmanager
    def reporting_problems(self, name: str) -> Iterator[None]:
        """Collect the error of one notebook, so that the other files are still updated."""
        try:
            yield
        except merge.Damaged as reason:
            self.problems.append(
                LearnerError(
                    f"The notebook {name} {reason}, so it was left as it is.",
                    cause="a save or a merge did not finish",
                    do="restore it from .ipynb_checkpoints/ or backups/, or rename it to get a new one; update again",
                )
            )
        except LearnerError as error:
            self.problems.append(error)

    def _update_file(self, name: str, new: bytes) -> None:
        old = self.read(name)
        if old == new:
            return
        if old is None:
            self.write(name, new)
            self.changed += 1
        elif self.is_unedited(name, old):
            self.exchange(name, old, new)
            self.changed += 1
        elif self._is_mergeable(name, old, new):
            if self.needs_merge(name, old, new):
                self.replace_with_merged(name, old, self.merged(name, old, new))
        elif self.record.applied.get(name) != versions.digest(new):
            beside = name_for_new_version(name, new)
            if self.read(beside) is None:
                self.write(beside, new)
            self.notes.append(f"{name}: kept, because you edited it. The course's version is {beside}.")

    def _is_mergeable(self, name: str, old: bytes, new: bytes) -> bool:
        """Return whether `new` is a notebook with cell IDs, and `old` is not the learner's own file of that name."""
        if not self.known[name][versions.digest(new)]:
            return False
        if name in self.record.applied:
            return True
        given = {cell for version in self.known[name].values() for cell in version.values()}
        return not given.isdisjoint(map(versions.cell_digest, merge.parse(old, name)["cells"]))

    def _base_version(self, name: str, notebook: merge.Notebook, new: bytes) -> str:
        preferred = [self.record.applied.get(name, ""), versions.digest(new)]
        return merge.base_version(notebook, self.known[name], preferred)

    @functools.cached_property
    def _backup_directory(self) -> str:
        return backups.new_directory(self.path)


def with_label(name: str, label: str) -> str:
    """Return a file name with `label` inserted before its suffix."""
    path = PurePosixPath(name)
    return str(path.with_name(f"{path.stem}.{label}{path.suffix}"))


def name_for_new_version(name: str, data: bytes) -> str:
    """Return the name under which a file's new version is saved beside the learner's edited one."""
    label = f"new-{versions.digest(data)[:6]}"
    # GitHub runs every .yml file among the workflows, so the copy of a workflow must have another suffix.
    return f"{name}.{label}" if name.startswith(".github/workflows/") else with_label(name, label)


@contextlib.contextmanager
def opened(path: Path) -> Iterator[Folder]:
    """Create a working folder if necessary, and lock it against other updates.

    Raises:
        SetupError: A file cannot be read or written.
    """
    try:
        path.mkdir(parents=True, exist_ok=True)
        with locked(path, on_busy=lambda: print(f"Waiting for another update of {path}.", file=sys.stderr)):
            yield Folder(path)
    except OSError as error:
        raise SetupError(
            f"The files in {path} could not be written: {error}.",
            cause=DISK_ERRORS.get(error.errno or 0, ""),
            do="fix this or use another directory, then run the command again; none of your work was lost",
        ) from error
