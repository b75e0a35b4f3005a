"""Carry a learner's work from another copy of the course into a working folder. The other copy is only read."""

from __future__ import annotations

import contextlib
import json
import shutil
from pathlib import Path

from labsupport import locations
from labsupport.documents import versions
from labsupport.documents.conversion import UNEDITED
from labsupport.errors import LearnerError, SetupError
from labsupport.workspace import corrections, inventory, merge, trust
from labsupport.workspace.folder import Folder, Record, with_label
from labsupport.workspace.history import LESSON, History
from labsupport.workspace.repository import Repository, is_clone

PROGRESS_FILE = f"lessons/{locations.PROGRESS_FILE}"


def find_course(source: Path, destination: Path) -> Path:
    """Return the root of the course that `source` names, which may also be its lessons/ folder.

    Raises:
        LearnerError: There are no lessons in it, or it is the destination itself.
    """
    root = source.resolve()
    root = root.parent if root.name == "lessons" and not (root / "lessons").is_dir() else root
    if not any((root / "lessons").glob("*.ipynb")) or root == destination.resolve():
        raise LearnerError(
            f"{source} is not another copy of the course.",
            do="name the folder that contains your old lessons/ folder; to apply a new zip file, leave out --from",
        )
    return root


def carry_over(source: Path, folder: Folder) -> None:
    """Copy the answers, the learner's own files and the progress from the course in `source`, and name the rest."""
    folder.known = versions.released()
    for path in (folder.path, source):
        _learn_unedited(folder, path)
    found = inventory.take(source, folder.path)
    for name in found.movable:
        old = (source / name).read_bytes()
        if folder.is_unedited(name, old) or folder.is_unedited(name, old.replace(b"\r\n", b"\n")):
            continue
        if _key(name, old) not in folder.record.imported or folder.read(name) is None:
            with folder.reporting_problems(str(source / name)):
                _carry_file(folder, name, old, source)
                folder.record.imported.append(_key(name, old))
                folder.save_record()
    if found.progress:
        files = [*((source / name).read_bytes() for name in found.progress), folder.read(PROGRESS_FILE) or b""]
        lines = dict.fromkeys(line for data in files for line in data.splitlines())
        folder.write(PROGRESS_FILE, b"".join(line + b"\n" for line in lines))
    if found.staying:
        heading = f"These were not copied. Take what you need from them before you delete {source}:"
        folder.notes.append("\n  ".join([heading, *sorted(found.staying)]))


def _key(name: str, data: bytes) -> str:
    return f"{name}:{versions.digest(data)}"  # A notebook and its duplicate have the same digest.


def _learn_unedited(folder: Folder, path: Path) -> None:
    """Collect what a copy knows about its unedited files. Without that, more cells count as edited."""
    record = Record.load(path)
    known = record.given
    folder.record.starters |= record.starters | shipped_starters(path)
    if is_clone(path) and locations.is_checkout(path):
        # In a clone, earlier releases recorded the files that the learner had pushed as the course's.
        known = {name: found for name, found in known.items() if LESSON.fullmatch(name)}
        with contextlib.suppress(SetupError):
            history = History(Repository(path))
            history.lessons(Repository(path).commit("HEAD"))
            history.correct(known)
            folder.record.starters |= history.starters
            versions.add(known, history.assets())
    versions.extend(known, shipped_versions(path))
    versions.extend(folder.known, known)


def shipped_starters(path: Path) -> dict[str, str]:
    """Return the starters that the package of a learners' edition contains, by their digests."""
    return corrections.starters_in(versions.files_in(path, UNEDITED).values())


def shipped_versions(path: Path) -> versions.Versions:
    """Return the versions that the package in a copy of the course lists, or nothing if they cannot be read."""
    try:
        return json.loads((path / "labsupport" / "publish" / versions.RELEASED_FILE.name).read_bytes())
    except (OSError, ValueError):
        return {}


def _carry_file(folder: Folder, name: str, old: bytes, source: Path) -> None:
    current = folder.read(name)
    if current == old:
        return
    if current is None:
        folder.write(name, old)
        with contextlib.suppress(OSError):  # Some file systems have no permissions.
            shutil.copymode(source / name, folder.path / name)
        folder.notes.append(f"{name}: copied.")
        return
    if name.endswith(".ipynb") and folder.known.get(name):
        if not merge.has_work(merge.parse(old, name), folder.known[name]):
            return
        if _is_free(folder, name, current):
            merged = folder.merged(name, old, current)
            trust.carry(old, merged.data)
            folder.replace_with_merged(name, current, merged)
            return
    elif folder.is_unedited(name, current) or _key(name, current) in folder.record.imported:
        folder.notes.append(f"{name}: copied. Backup: {folder.replace(name, current, old)}")
        return
    beside = with_label(name, f"old-{versions.digest(old)[:6]}")
    folder.write(beside, old)
    folder.notes.append(f"{name}: kept, because it has changed here too. The other folder's version is {beside}.")


def _is_free(folder: Folder, name: str, current: bytes) -> bool:
    """Return whether the folder's own notebook is intact and contains no work."""
    try:
        return not merge.has_work(merge.parse(current, name), folder.known[name])
    except merge.Damaged:
        return False
