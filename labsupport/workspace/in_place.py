"""Update a learners' edition in place to a downloaded one, including its package.

`Folder` updates the lessons and the manual. The package cannot be updated file by file, because a mixture of two
versions might be unable to run the update again. So the new package is assembled beside the old one, and replaces it
last. It contains the manifest, so an interrupted update still counts as the old edition, and can be repeated.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import re
import shlex
import shutil
from collections.abc import Mapping
from pathlib import Path

from labsupport import locations
from labsupport.documents import edition_files, lineage, versions
from labsupport.errors import LearnerError
from labsupport.formats import version_numbers
from labsupport.lessons import catalogue
from labsupport.workspace import carry_over
from labsupport.workspace.download import VERSION_FILE, Download
from labsupport.workspace.folder import Folder
from labsupport.workspace.history import LESSON
from labsupport.workspace.repository import is_clone

PACKAGE = "labsupport"
STAGING = ".lab-update"
EXCHANGE = 2  # This flag is RENAME_EXCHANGE on Linux, and RENAME_SWAP on macOS.
NEWEST = 'name the newest download, which your browser may have saved under a name such as "course (1).zip"'


def require_applicable(new: Download, path: Path) -> None:
    """Raise a `LearnerError` unless `path` is a learners' edition that `new` can replace."""
    command = f"python3 -m labsupport update --from {shlex.quote(str(path))}"
    move = f"unpack it into another folder, and run `{command}` there"
    present = edition_files.read_manifest(path)
    if not present:
        has_source = is_clone(path) or not locations.is_checkout(path)
        usual = f"run `{locations.PROGRAM} update` without a file; or, " if has_source else ""
        raise LearnerError(
            f"{path} is not a learners' edition, so nothing was updated.",
            cause="this folder comes from the course's repository or from an installed package",
            do=f"{usual}to move your work to the download, {move}",
        )
    ours = _version((path / VERSION_FILE).read_bytes())
    theirs = _version(new.files[VERSION_FILE])
    if version_numbers(theirs) < version_numbers(ours):
        raise LearnerError(f"{new.path} has release {theirs}, and you have {ours}, so nothing was updated.", do=NEWEST)
    if lineage.has_replaced(path, new.manifest):
        raise LearnerError(f"{new.path} is an earlier edition than yours, so nothing was updated.", do=NEWEST)
    # An instructor who renews an edition without one of its notebooks has withdrawn that notebook on purpose.
    missing = sorted(filter(LESSON.fullmatch, present.keys() - new.files.keys()))
    if missing and not lineage.succeeds(new.files, present):
        raise LearnerError(
            f"{new.path} lacks {len(missing)} of your lessons, such as {missing[0]}, so nothing was updated.",
            cause="it is an earlier edition, or one for another class",
            do=f"name the newest download; to use this one anyway, {move}",
        )


def update(folder: Folder, new: Download) -> None:
    """Bring the edition in `folder` to `new`, and keep the learner's work."""
    present = edition_files.read_manifest(folder.path)
    package = {name: data for name, data in new.files.items() if _is_in_package(name)}
    # Top-level files such as pyproject.toml must agree with the package, so they are written right before it.
    others = sorted(new.files.keys() - package.keys(), key=lambda name: ("/" not in name, name))
    added = [name for name in others if not (folder.path / name).exists()]
    has_new_package = any(folder.read(name) != data for name, data in package.items())
    had = catalogue.handed_out(folder.path)
    _learn_edition(folder, present, new)
    shutil.rmtree(folder.path / STAGING, ignore_errors=True)
    try:
        if has_new_package:
            _stage_package(folder, package, present)
        folder.update({name: new.files[name] for name in others})
        for name in added:
            _allow_execution(folder.path / name, new.files[name])
        if has_new_package:
            _swap_package(folder.path)
    finally:
        if (folder.path / PACKAGE).exists():
            shutil.rmtree(folder.path / STAGING, ignore_errors=True)
    folder.notes += [f"{name}: added." for name in added if LESSON.fullmatch(name)]
    if solved := [one for one, code in catalogue.handed_out(folder.path).items() if code and not had.get(one)]:
        folder.notes.append(f"The notebooks now show a reference solution below your answer to {', '.join(solved)}.")
    if new.unlisted:
        heading = f"These files in {new.path} are not part of the edition, and were not copied:"
        folder.notes.append("\n  ".join([heading, *map(repr, new.unlisted)]))
    if has_new_package:
        folder.notes.append("If JupyterLab is running, stop it and start it again.")
        if is_clone(folder.path):
            folder.notes.append("Commit the updated files before you pull or push.")


def _learn_edition(folder: Folder, present: Mapping[str, str], new: Download) -> None:
    """Record the present edition's unedited files. Only its package lists them, and that is about to be replaced."""
    shipped = carry_over.shipped_versions(folder.path)
    folder.record.starters |= carry_over.shipped_starters(folder.path)
    for name, digest in present.items():
        if not _is_in_package(name):
            folder.record.given.setdefault(name, {}).setdefault(digest, shipped.get(name, {}).get(digest, {}))
            folder.record.applied.setdefault(name, digest)
    # The manifest ignores the workflow's required lessons, so it cannot show whether the learner has set them.
    name = edition_files.WORKFLOW
    workflow = folder.read(name)
    if (
        workflow
        and edition_files.digest_in_manifest(name, workflow) == present.get(name) == folder.record.applied[name]
    ):
        if workflow != new.files.get(name):
            folder.notes.append(f"{name}: replaced. Backup: {folder.back_up(name, workflow)}")
        folder.learn({name: workflow})


def _stage_package(folder: Folder, package: Mapping[str, bytes], present: Mapping[str, str]) -> None:
    """Assemble the new package, with any files that the learner added to the old one. Back up those with edits."""
    staging = folder.path / STAGING
    caches = shutil.ignore_patterns("__pycache__")
    shutil.copytree(folder.path / PACKAGE, staging / PACKAGE, symlinks=True, ignore=caches, copy_function=_link_or_copy)
    changed = []
    for name in sorted({*package, *filter(_is_in_package, present)}):
        old = folder.read(name)
        if old == package.get(name):
            continue
        changed.append(name)
        if old is None or name == edition_files.MANIFEST or _has_digest(old, present.get(name)):
            folder.changed += 1
        else:
            backup = folder.back_up(name, old)
            folder.notes.append(f"{name}: your edits to the course's code were undone. Backup: {backup}")
        (staging / name).unlink(missing_ok=True)
        with contextlib.suppress(OSError):  # Python would import a folder that is left empty as a package.
            os.removedirs((staging / name).parent)
    for name in package.keys() & changed:
        folder.write(f"{STAGING}/{name}", package[name])
        _allow_execution(staging / name, package[name])


def _swap_package(root: Path) -> None:
    if _exchange(root / PACKAGE, root / STAGING / PACKAGE):
        return
    previous = root / STAGING / "previous"
    try:
        os.replace(root / PACKAGE, previous)
        os.replace(root / STAGING / PACKAGE, root / PACKAGE)
    finally:
        if not (root / PACKAGE).exists():
            os.replace(previous, root / PACKAGE)


def _exchange(first: Path, second: Path) -> bool:
    """Swap two folders atomically, so that even SIGKILL leaves a package. Return False if the file system cannot."""
    libc = ctypes.CDLL(None)
    rename = getattr(libc, "renameat2", None) or getattr(libc, "renameatx_np", None)
    # With absolute paths, the call ignores the descriptors of their folders.
    return rename is not None and rename(-1, bytes(first.absolute()), -1, bytes(second.absolute()), EXCHANGE) == 0


def _link_or_copy(source: str, destination: str) -> None:
    try:
        os.link(source, destination)
    except OSError:
        shutil.copy(source, destination)


def _allow_execution(path: Path, data: bytes) -> None:
    if data.startswith(b"#!"):
        with contextlib.suppress(OSError):  # Some file systems have no permissions.
            path.chmod(0o755)


def _has_digest(data: bytes, digest: str | None) -> bool:
    """Return whether a file has this digest, apart from the line endings that Git for Windows gives it."""
    return digest in (versions.digest(data), versions.digest(data.replace(b"\r\n", b"\n")))


def _is_in_package(name: str) -> bool:
    return name.startswith(f"{PACKAGE}/") and ".." not in name.split("/")


def _version(source: bytes) -> str:
    found = re.search(rb'^VERSION = "([\w.+-]+)"', source, re.MULTILINE)
    return found[1].decode() if found else "unknown"
