"""Read a downloaded learners' edition, as a zip file or unpacked, and verify every file against its manifest.

Nothing is extracted. The manifest alone names the files, so it does not matter how an archiver has nested the edition,
encoded its names or added to it. The digests detect damage, and do not prove who made the edition.
"""

from __future__ import annotations

import dataclasses
import os
import zipfile
from collections.abc import Iterable
from pathlib import Path

from labsupport import locations
from labsupport.documents import backups, edition_files, versions
from labsupport.errors import LearnerError
from labsupport.workspace.inventory import GENERATED

VERSION_FILE = "labsupport/formats.py"
ADDED_BY_ARCHIVERS = ("__MACOSX", "._", "Thumbs.db", "desktop.ini")
MAX_BYTES = 1_000_000_000  # The files are held in memory.


@dataclasses.dataclass
class Download:
    """A complete edition.

    Attributes:
        files: The content of the manifest and of each file that it lists, by name.
        unlisted: The files that were added to the edition after ``release`` had built it.
    """

    path: Path
    manifest: dict[str, str]
    files: dict[str, bytes]
    unlisted: list[str]


def read(path: Path) -> Download:
    """Return the edition in a zip file or a folder.

    Raises:
        LearnerError: It is missing or damaged, or is not an edition.
    """
    try:
        found = _read_folder(path) if path.is_dir() else _read_zip(path)
    except FileNotFoundError:
        raise LearnerError(
            f"{path} does not exist, so nothing was updated.",
            cause="the download is in another folder, or your browser has unpacked it",
            do="give the path of the zip file or of the unpacked folder",
        ) from None
    except PermissionError as error:
        raise LearnerError(
            f"You have no permission to read {error.filename}, so nothing was updated.",
            do="save the download in the course's folder, and update from there",
        ) from None
    except LearnerError:
        raise
    except Exception as error:  # Each decompressor has its own exception types.
        raise _damaged(path, f"cannot be unpacked ({error})") from None

    files = {edition_files.MANIFEST: found.pop(edition_files.MANIFEST, b"")}
    manifest = edition_files.parse_manifest(files[edition_files.MANIFEST])
    is_text = all(isinstance(value, str) for entry in manifest.items() for value in entry)
    if not is_text or not manifest.keys() >= {VERSION_FILE, "labsupport/__main__.py"}:
        raise _damaged(path, "has a damaged list of files")
    # Archivers change the encoding of names that are not ASCII, so such a file is found by its content.
    renamed = {versions.digest(data): data for name, data in found.items() if name not in manifest}
    for name, digest in manifest.items():
        parts = name.split("/")
        if {"", ".", ".."} & set(parts) or "\0" in name or GENERATED.fullmatch(parts[0]) or parts[0] == backups.FOLDER:
            raise _misplaced(path, name)
        data = found.get(name, renamed.get(digest))
        if data is None:
            raise _damaged(path, f"lacks {name!r}")
        if edition_files.digest_in_manifest(name, data) != digest:
            raise _damaged(path, f"has a changed or damaged {name!r}")
        files[name] = data
    listed = set(files.values())
    unlisted = [name for name, data in found.items() if data not in listed and not _is_from_archiver(name)]
    return Download(path, manifest, files, sorted(unlisted))


def _read_zip(path: Path) -> dict[str, bytes]:
    with zipfile.ZipFile(path) as archive:
        # Windows PowerShell separates folders with backslashes.
        entries = {entry.filename.replace("\\", "/"): entry for entry in archive.infolist()}
        for name in entries:
            if name.startswith("/") or ".." in name.split("/"):
                raise _misplaced(path, name)
        root = _root(path, entries)
        wanted = {
            name.removeprefix(root): entry
            for name, entry in entries.items()
            if name.startswith(root) and not name.endswith("/") and not any(map(GENERATED.fullmatch, name.split("/")))
        }
        _require_small(path, (entry.file_size for entry in wanted.values()))
        return {name: archive.read(entry) for name, entry in wanted.items()}


def _read_folder(path: Path) -> dict[str, bytes]:
    manifests = [*path.glob(edition_files.MANIFEST), *path.glob(f"*/{edition_files.MANIFEST}")]
    root = path / _root(path, (file.relative_to(path).as_posix() for file in manifests))
    paths: list[Path] = []
    for parent, folders, names in os.walk(root):
        folders[:] = [name for name in folders if not GENERATED.fullmatch(name)]
        paths += filter(Path.is_file, (Path(parent, name) for name in names if not GENERATED.fullmatch(name)))
    _require_small(path, (file.stat().st_size for file in paths))
    return {file.relative_to(root).as_posix(): file.read_bytes() for file in paths}


def _root(path: Path, names: Iterable[str]) -> str:
    """Return the prefix that the edition's files have among `names`."""
    roots = [
        name.removesuffix(edition_files.MANIFEST) for name in names if f"/{name}".endswith(f"/{edition_files.MANIFEST}")
    ]
    if not roots:
        raise LearnerError(
            f"{path} is not a learners' edition of the course, so nothing was updated.",
            cause="it is another download, a submission that `pack` wrote, or a copy of the course's repository",
            do="name the zip file that your instructor built with `release --for-learners`",
        )
    if len(roots) > 1:
        raise LearnerError(
            f"{path} contains several copies of the course, so nothing was updated.",
            do="name the zip file or the folder of the newest one",
        )
    return roots[0]


def _require_small(path: Path, sizes: Iterable[int]) -> None:
    if sum(sizes) > MAX_BYTES:
        raise LearnerError(
            f"{path} has more than {MAX_BYTES // 1_000_000} MB of files, so nothing was updated.",
            do=f"unpack it into another folder, and run `{locations.PROGRAM} update --from OLD_FOLDER` there",
        )


def _is_from_archiver(name: str) -> bool:
    return any(part.startswith(ADDED_BY_ARCHIVERS) for part in name.split("/"))


def _damaged(path: Path, problem: str) -> LearnerError:
    if path.is_dir():
        return LearnerError(
            f"{path.resolve()} {problem}, so nothing was updated.",
            cause="you have worked in that folder, or it was not unpacked completely",
            do="name a fresh download; to copy your work from another folder, put --from before its path",
        )
    return LearnerError(
        f"{path} {problem}, so nothing was updated.",
        cause="the download did not finish, or its files were changed after `release` had built them",
        do="download it again; if that does not help, show your instructor this message",
    )


def _misplaced(path: Path, name: str) -> LearnerError:
    return LearnerError(
        f"{path} has the entry {name!r}, which lies outside the course's files, so nothing was updated.",
        cause="`release` did not build this archive",
        do="do not unpack it; ask your instructor for the course's zip file",
    )
