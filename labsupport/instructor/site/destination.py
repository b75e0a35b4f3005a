"""Write a built site to its folder, replacing an earlier site but never a file that someone else put there.

Only the files that the manifest lists are replaced or removed. Any other file stays as it is, such as a CNAME file, a
Git repository, or a handout in a subfolder.
"""

from __future__ import annotations

import contextlib
import os
import shutil
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path

from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.instructor.generated import Guard, digest_of

MANIFEST = ".labsupport-site"


def create_folder(folder: Path, option: str) -> None:
    """Create the folder that a command-line option names, unless it exists.

    Raises:
        LearnerError: The folder cannot be created or is not writable.
    """
    do = f"pass a writable folder to {option}"
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise LearnerError(f"{folder} cannot be used as a folder: {error.strerror}.", do=do) from error
    if not os.access(folder, os.W_OK | os.X_OK):
        raise LearnerError(f"You do not have permission to write to {folder}.", do=do)


def prepare(out: Path) -> None:
    """Create the site's folder, or verify that it holds only an earlier site or hidden files.

    Raises:
        LearnerError: The folder has other contents, or is not writable.
    """
    create_folder(out, option="--out")
    visible = sorted(path.name for path in out.iterdir() if not path.name.startswith("."))
    if visible and not (out / MANIFEST).is_file():
        raise LearnerError(
            f"{out} contains {visible[0]}, and is not a site that this command built.",
            do="pass a new or empty folder to --out",
        )


def replace(out: Path, built: Path, course: Path) -> None:
    """Move the files of the folder `built` into `out`, and remove those that an earlier build wrote there.

    Args:
        course: The folder whose backups/ receives the files that may hold someone's work.

    Raises:
        LearnerError: The new site would overwrite a file that no build wrote. Nothing is changed in that case.
        SetupError: The disk is full.
    """
    with disk_errors_explained("writing the site", out):
        guard = Guard(out, MANIFEST, course)
        new = {name: digest_of(built / name) for name in _files_in(built, os.listdir(built))}
        earlier = {name: digest_of(out / name) for name in _earlier_files(guard)}
        _require_free(out, new, earlier)
        names = sorted(earlier, key=new.__contains__)  # The message begins with those that no build writes.
        if message := guard.back_up_changed({name: earlier[name] for name in names if earlier[name] != new.get(name)}):
            print(message)
        for name in earlier:
            _remove(out, name)
        # The new files are listed before they arrive, so that the next build can clean up if this one is interrupted.
        guard.record(new)
        for name in new:
            (out / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.move(built / name, out / name)


def _files_in(root: Path, entries: Collection[str]) -> Iterator[str]:
    """Yield the relative path of each file in or below these entries of `root`. No build writes a link."""
    for path in sorted(root.iterdir()):
        if path.name not in entries or path.is_symlink():
            continue
        if path.is_dir():
            yield from (f"{path.name}/{name}" for name in _files_in(path, os.listdir(path)))
        elif path.is_file():
            yield path.name


def _earlier_files(guard: Guard) -> list[str]:
    """Return the files in the site's folder that belong to the earlier site."""
    if guard.listed or not guard.manifest.is_file():
        entries = {name.partition("/")[0] for name in guard.listed}
        return [name for name in _files_in(guard.folder, entries) if name in guard.listed]
    # A manifest of 1.9.0 or earlier lists only top-level entries, so any file in them may be someone's work.
    return list(_files_in(guard.folder, guard.manifest.read_text("utf-8", "replace").splitlines()))


def _require_free(out: Path, new: Mapping[str, str], earlier: Collection[str]) -> None:
    """Raise `LearnerError` if something that no build wrote has the name of a new file or of one of its folders."""
    taken = []
    for name, digest in new.items():
        path = out / name
        if name in earlier or not os.path.lexists(path):
            continue
        if path.is_symlink() or not path.is_file() or digest_of(path) != digest:
            taken.append(path)
    for folder in {folder for name in new for folder in Path(name).parents[:-1]}:
        path = out / folder
        if path.is_symlink() or (path.is_file() and folder.as_posix() not in earlier):
            taken.append(path)
    if taken:
        raise LearnerError(
            f"The site needs the name {min(taken)}, but this command did not create that file or folder.",
            do="move it elsewhere, and build again",
        )


def _remove(out: Path, name: str) -> None:
    """Remove a file, and the folders that this leaves empty."""
    (out / name).unlink()
    with contextlib.suppress(OSError):
        for folder in Path(name).parents[:-1]:
            (out / folder).rmdir()
