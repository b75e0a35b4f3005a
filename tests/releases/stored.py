"""Unpack the archived files of a release."""

from __future__ import annotations

import functools
import pathlib
import tarfile

from labsupport.processes import orphans

FOLDER = pathlib.Path(__file__).parent
ARCHIVE = "files.tar.xz"


@functools.cache
def files_of(release: str) -> pathlib.Path:
    """Return the folder with a release's solved notebooks. It has the release's name, and must not be changed."""
    folder = orphans.private_directory("release") / release
    with tarfile.open(FOLDER / release / ARCHIVE) as archive:
        for member in archive:
            if content := archive.extractfile(member):
                path = folder / member.name
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(content.read())
    return folder


@functools.cache
def notebook_of(release: str, lesson: str) -> bytes:
    """Return one solved notebook. This writes no file and starts no process, so a stored answer can call it."""
    with tarfile.open(FOLDER / release / ARCHIVE, "r|xz") as archive:
        return archive.extractfile(next(member for member in archive if member.name.startswith(f"{lesson}_"))).read()


def all_notebooks() -> list[pathlib.Path]:
    """Return the solved notebooks of all releases."""
    releases = sorted(path.parent.name for path in FOLDER.glob("*/points.json"))
    return [path for release in releases for path in sorted(files_of(release).glob("*.ipynb"))]
