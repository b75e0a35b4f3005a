"""Keep a copy of every folder, archive and file that was passed to ``grade``.

    record/downloads/ID/download.json   a `Download`
    record/downloads/ID/files/NAME/     the files

The ID is a hash of the names and contents, so passing the same files again adds nothing. The files of a download never
change, and equal files are hard links. A download is on record once its download.json exists.
"""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import os
import re
import shutil
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path

from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.files import write_atomically
from labsupport.instructor.grading import record_paths
from labsupport.instructor.grading.intake import lms_names, submissions
from labsupport.instructor.grading.intake.roster import NO_ROSTER
from labsupport.submissions import archives, records

MANIFEST = "download.json"
# This matches hidden files, and the copies in another results folder.
IGNORED = re.compile(rf"(?:^|/)(?:\.[^/]*$|(?:{record_paths.DOWNLOADS}|{record_paths.REMOVED})/\w{{12}}/)")
BLOCK_BYTES = 1 << 20


@dataclasses.dataclass(frozen=True)
class Download:
    """Files that arrived together, and what the instructor stated about them.

    Attributes:
        origin: The path that it was copied from.
        folder: The name of the folder that held the files. It can be a learner's name.
        files: The SHA-256 of each file by relative path. It is empty for a link or a file that cannot be opened.
        is_archive: Whether it is one archive that was named on the command line.
        number: Its position in the order of arrival.
        exercises: The exercises that it was passed for, with ``--lesson`` or ``--only``.
        is_limited: Whether it counts only for `exercises`, because it was never passed without those options.
        class_lists: The class lists that it was graded with, the oldest first.
        worksheets: The Moodle worksheets that were passed with it, which state the times of submission.
        submitted: The time of submission that the instructor stated, in ISO 8601.
        not_for: The milestones that it does not count for, because it was passed again for the lesson's other ones.
        is_recent: Whether it came on record in results format 7 or later. An earlier download keeps its reading, in
            which a learner's backups/ are attempts, and a French time in a Brightspace name is unknown.
    """

    id: str
    origin: str
    folder: str
    files: dict[str, str]
    is_archive: bool = False
    number: int = 0
    exercises: tuple[str, ...] = ()
    is_limited: bool = True
    class_lists: tuple[str, ...] = ()
    worksheets: tuple[str, ...] = ()
    submitted: str = ""
    not_for: tuple[str, ...] = ()
    is_recent: bool = False

    @property
    def is_whole(self) -> bool:
        """Whether `origin` names all of it, and not just the first of several single files."""
        return len(self.files) == 1 or Path(self.origin).name == self.folder


class Downloads(contextlib.AbstractContextManager["Downloads"]):
    """The downloads of a results folder. Changes take effect with `commit`, and are otherwise discarded on exit."""

    def __init__(self, out: Path) -> None:
        self._out = out.resolve()
        self._folder = self._out / record_paths.DOWNLOADS
        stored = [records.read(Download, path) for path in self._folder.glob(f"*/{MANIFEST}")]
        self._committed = {one.id: one for one in stored}
        self._current = dict(self._committed)
        self._merged: set[str] = set()

    def __iter__(self) -> Iterator[Download]:
        return iter(sorted(self._current.values(), key=lambda one: (one.number, one.id)))

    def __exit__(self, *_: object) -> None:
        self._delete_uncommitted()

    def _delete_uncommitted(self) -> None:
        for folder in self._folder.glob("*"):
            if not (folder / MANIFEST).exists():
                shutil.rmtree(folder, ignore_errors=True)

    def root(self, download: Download) -> Path:
        """Return the folder with a download's files."""
        return self._folder / download.id / "files" / download.folder

    def place(self, download: Download) -> str:
        """Return the copy of the folder or archive that the instructor named."""
        return str(self.root(download) / (min(download.files) if download.is_archive else ""))

    def digests(self) -> dict[str, str]:
        """Return the SHA-256 of each file on record, by path."""
        roots = {one.id: self.root(one) for one in self}
        return {f"{roots[one.id]}/{name}": digest for one in self for name, digest in one.files.items()}

    def add(self, places: Sequence[str]) -> list[Download]:
        """Copy folders, archives and files into the record, and return them as downloads.

        Raises:
            LearnerError: A place does not exist.
        """
        added = {}
        copies = {digest: path for path, digest in self.digests().items()}
        for origin, source, names, is_archive in _batches(places, self._out):
            files = {name: _digest(source / name) for name in sorted(names)}
            key = hashlib.sha256(records.dumps([source.name, files, is_archive]).encode()).hexdigest()[:12]
            number = 1 + max((one.number for one in self._current.values()), default=0)
            download = self._current.get(key) or Download(
                key, "", source.name, files, is_archive, number, is_recent=True
            )
            if key not in self._current:
                shutil.rmtree(self._folder / key, ignore_errors=True)  # A killed run may have left a part of it.
            with disk_errors_explained("copying the submissions", self._folder):
                _copy(source, self.root(download), files, copies)
            added[key] = self.update(dataclasses.replace(download, origin=str(origin)))
        return list(added.values())

    def update(self, download: Download) -> Download:
        """Replace what is known about a download, and return it."""
        self._current[download.id] = download
        return download

    def absorb_earlier(self, download: Download, groups: Callable[[Download], object]) -> None:
        """Drop the earlier copies of a folder that has only grown, unless the instructor stated more about them."""
        for old in self:
            is_part = old.origin == download.origin and old.files.items() < download.files.items()
            has_time = old.worksheets or old.submitted or download.submitted
            if (
                is_part
                and not has_time
                and (old.exercises, old.is_limited) == (download.exercises, download.is_limited)
                and (old.not_for, old.is_recent) == (download.not_for, download.is_recent)
                and (not groups(old) or groups(old) == groups(download))
            ):
                lists = (*(name for name in old.class_lists if name not in download.class_lists), *download.class_lists)
                download = self.update(dataclasses.replace(download, class_lists=lists))
                self._merged.add(old.id)
                self.remove(old)

    def remove(self, download: Download) -> None:
        """Take a download off the record. Its files move to record/removed/."""
        self._current.pop(download.id, None)

    def verify(self) -> None:
        """Raise `LearnerError` if a copy is missing, because its author would otherwise seem to be absent."""
        for download in self:
            root = self.root(download)
            for name, digest in download.files.items():
                if digest and not os.path.exists(f"{root}/{name}"):
                    raise LearnerError(
                        f"{root / name} is missing from the term's record.",
                        do=f"restore it, grade {download.origin} again, or pass --remove {download.id}",
                    )

    def commit(self) -> None:
        """Store the changes. Additions come first, so that an interruption loses no submission."""
        for download in self:
            if download != self._committed.get(download.id):
                write_atomically(self._folder / download.id / MANIFEST, records.dumps(download))
        for key in self._committed.keys() - self._current.keys():
            if key in self._merged:
                (self._folder / key / MANIFEST).unlink()
            else:
                target = self._out / record_paths.REMOVED / key
                target.parent.mkdir(exist_ok=True)
                shutil.rmtree(target, ignore_errors=True)
                (self._folder / key).rename(target)
        self._committed = dict(self._current)
        self._delete_uncommitted()


def _batches(places: Sequence[str], out: Path) -> Iterator[tuple[Path, Path, list[str], bool]]:
    """Yield each download's origin, its folder, its files, and whether it is an archive.

    Single files from one folder stay together, because a notebook may import the modules beside it.
    """
    single: dict[Path, list[str]] = {}
    for path in map(Path, dict.fromkeys(places)):
        parent = path.parent.resolve()
        if path.is_dir():
            if names := [str(name) for name in submissions.files_in(path, out) if not IGNORED.search(str(name))]:
                yield path.resolve(), path.resolve(), names, False
        elif not path.exists():
            raise LearnerError(f"There is no file or folder {path}.", do="pass the path of the submissions")
        elif parent.is_relative_to(out):
            continue
        elif path.name.lower().endswith(archives.SUFFIXES) and not lms_names.parse([path.name], (), NO_ROSTER):
            yield parent / path.name, parent, [path.name], not path.is_symlink()
        else:
            single.setdefault(parent, []).append(path.name)
    for parent, names in single.items():
        yield parent / min(names), parent, names, False


def _digest(path: Path) -> str:
    if path.is_symlink() or not path.is_file() or not os.access(path, os.R_OK):
        return ""
    digest = hashlib.sha256()
    with path.open("rb") as file:
        while block := file.read(BLOCK_BYTES):
            digest.update(block)
    return digest.hexdigest()


def _copy(source: Path, root: Path, files: Mapping[str, str], copies: dict[str, str]) -> None:
    """Copy the files that `root` lacks. `copies` has the path of an existing copy for each digest, and is extended."""
    for name, digest in files.items():
        target = root / name
        if os.path.lexists(target):
            continue
        target.parent.mkdir(parents=True, exist_ok=True)
        if not digest:
            target.symlink_to(".not copied")  # The reader reports a link, and never follows it.
            continue
        try:
            os.link(copies[digest], target)
        except (KeyError, OSError):
            partial = target.with_name(".partial")
            partial.unlink(missing_ok=True)
            shutil.copy(source / name, partial, follow_symlinks=False)
            if _digest(partial) != digest:
                raise LearnerError(f"{source / name} changed while it was copied.", do="grade it again") from None
            partial.rename(target)
            copies[digest] = str(target)
