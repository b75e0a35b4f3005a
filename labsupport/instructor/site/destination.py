"""Write a built site to its folder, replacing an earlier site but never a file that someone else put there.

A manifest in the folder lists the files that the last build wrote, with their digests. Any other file stays as it is,
such as a CNAME file, a Git repository, or a handout in a subfolder. A listed file that was edited is copied to the
course's backups/ before it is replaced.
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path

from labsupport.documents import backups, versions
from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.files import write_atomically

MANIFEST = ".labsupport-site"
MAX_NAMED_FILES = 5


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
        new = {name: _digest(built / name) for name in _files_in(built, os.listdir(built))}
        earlier = _earlier_files(out)
        _require_free(out, new, earlier)
        present = {name: _digest(out / name) for name in earlier}
        edited = [name for name, digest in present.items() if digest not in (*earlier[name], new.get(name))]
        _back_up(out, sorted(edited, key=new.__contains__), course)  # Those that no build writes are named first.
        # List both sites for now, so that the next build can clean up if this one is interrupted.
        both = {name: [side[name] for side in (present, new) if name in side] for name in present | new}
        _write_manifest(out, both)
        for name in earlier:
            _remove(out, name)
        for name in new:
            (out / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.move(built / name, out / name)
        _write_manifest(out, {name: [digest] for name, digest in new.items()})


def _digest(path: Path) -> str:
    return versions.digest(path.read_bytes())


def _files_in(root: Path, entries: Collection[str]) -> Iterator[str]:
    """Yield the relative path of each file in or below these entries of `root`. No build writes a link."""
    for path in sorted(root.iterdir()):
        if path.name not in entries or path.is_symlink():
            continue
        if path.is_dir():
            yield from (f"{path.name}/{name}" for name in _files_in(path, os.listdir(path)))
        elif path.is_file():
            yield path.name


def _earlier_files(out: Path) -> dict[str, list[str]]:
    """Return the files in `out` that belong to the earlier site, each with the digests that a build gave it."""
    text = (out / MANIFEST).read_text("utf-8", "replace") if (out / MANIFEST).is_file() else ""
    with contextlib.suppress(ValueError):
        if isinstance(listed := json.loads(text), dict):
            entries = {name.partition("/")[0] for name in listed}
            return {name: listed[name] for name in _files_in(out, entries) if name in listed}
    # A manifest of 1.9.0 or earlier lists only top-level entries, so any file in them may be someone's work.
    return {name: [] for name in _files_in(out, text.splitlines())}


def _require_free(out: Path, new: Mapping[str, str], earlier: Collection[str]) -> None:
    """Raise `LearnerError` if something that no build wrote has the name of a new file or of one of its folders."""
    taken = []
    for name, digest in new.items():
        path = out / name
        if name in earlier or not os.path.lexists(path):
            continue
        if path.is_symlink() or not path.is_file() or _digest(path) != digest:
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


def _back_up(out: Path, names: list[str], course: Path) -> None:
    if not names:
        return
    copies = backups.back_up([out / name for name in names], course, source=out.parent)
    folder = copies[out / names[0]].parents[names[0].count("/")]
    more = f" and {len(names) - MAX_NAMED_FILES} more" if len(names) > MAX_NAMED_FILES else ""
    print(f"Moved {', '.join(names[:MAX_NAMED_FILES])}{more} from the site to {folder}, in case that is your work.")


def _write_manifest(out: Path, digests: Mapping[str, list[str]]) -> None:
    write_atomically(out / MANIFEST, json.dumps(digests, indent=0, sort_keys=True))


def _remove(out: Path, name: str) -> None:
    """Remove a file, and the folders that this leaves empty."""
    (out / name).unlink()
    with contextlib.suppress(OSError):
        for folder in Path(name).parents[:-1]:
            (out / folder).rmdir()
