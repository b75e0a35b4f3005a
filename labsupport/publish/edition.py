"""Build the learners' edition: a folder and a reproducible zip file with the course, but no solutions or tests."""

from __future__ import annotations

import pathlib
import re
import zipfile
from collections.abc import Mapping

from labsupport import locations
from labsupport.errors import LearnerError
from labsupport.publish import versions

ROOT = locations.COURSE

# The edition contains these files and folders, except for the paths that match `NOT_GIVEN_OUT`.
FOR_LEARNERS = (
    "README.md",
    "LICENSE",
    "requirements.txt",
    "pyproject.toml",
    "docker-compose.yml",
    "Dockerfile",
    ".devcontainer",
    "docs",
    "lessons",
    "labsupport",
)
NOT_GIVEN_OUT = re.compile(r"(^|/)(\.(?!devcontainer/)|__pycache__)|\.py[co]$")
ZIP_EPOCH = (1980, 1, 1, 0, 0, 0)  # This is the earliest date that a zip file can store.
# In Markdown files, these passages are removed, and links to files outside the edition become plain text.
NOT_FOR_LEARNERS = re.compile(r"<!-- not for learners -->\n.*?<!-- for all -->\n", re.DOTALL)
WITHHELD_LINK = re.compile(r"\[([^\]]+)\]\((?:\.\./)?(?:solutions/|tests/)[^)]*\)")


def given_out() -> dict[str, bytes]:
    """Return the files of the learners' edition by name. It has no solutions and no tests."""
    places = [ROOT / name for name in FOR_LEARNERS if (ROOT / name).exists()]
    paths = [path for place in places for path in (sorted(place.rglob("*")) if place.is_dir() else [place])]
    names = [str(path.relative_to(ROOT)) for path in paths if path.is_file()]
    files = {name: (ROOT / name).read_bytes() for name in names if not NOT_GIVEN_OUT.search(name)}
    # Record the digests of the unedited lessons. An unpacked copy of the course has no other way to tell what the
    # learner has edited.
    known = versions.released()
    versions.add(known, {name: data for name, data in files.items() if name.startswith("lessons/")})
    files[f"labsupport/publish/{versions.RELEASED_FILE.name}"] = versions.dumps(known).encode()
    return {name: for_learners(name, data) for name, data in files.items()}


def for_learners(name: str, data: bytes) -> bytes:
    """Return a file's contents for the learners' edition, without instructor-only Markdown passages and links."""
    if not name.endswith(".md"):
        return data
    return WITHHELD_LINK.sub(r"\1", NOT_FOR_LEARNERS.sub("", data.decode())).encode()


def pack(folder: pathlib.Path, files: Mapping[str, bytes], inside: str = "") -> None:
    """Write `files` to a new folder, and also to a reproducible zip file next to that folder.

    In the zip file, each name gets the prefix `inside`. Files that start with "#!" are made executable.

    Raises:
        LearnerError: the folder exists and is not empty, or the zip file is there.
    """
    archive = folder.with_name(f"{folder.name}.zip")
    if archive.exists() or (folder.exists() and any(folder.iterdir())):
        raise LearnerError(f"{folder} or {archive} already exists", do="remove it, or choose another folder")
    folder.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED) as file:
        for name, data in files.items():
            path = folder / name
            entry = zipfile.ZipInfo(f"{inside}{name}", ZIP_EPOCH)
            mode = 0o755 if data.startswith(b"#!") else 0o644
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(data)
            path.chmod(mode)
            entry.external_attr = mode << 16
            file.writestr(entry, data, zipfile.ZIP_DEFLATED)
