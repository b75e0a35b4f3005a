"""Identify this build of the course by hashing its files, which works without Git and before anything is installed."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterator, Mapping
from pathlib import Path

from labsupport import formats, locations
from labsupport.files import HIDDEN_PREFIXES, is_visible


def describe() -> str:
    """Return the version with two hashes, as ``--version`` prints them.

    The *code* hash leaves out the instructor's tools, and is the same for a clone, a wheel and a learners' edition of
    one commit. The *build* hash also covers those tools, the lessons, the manual and the package's data files, so it
    differs between those forms.
    """
    # Learners edit a checkout's lessons/. Its solutions/, or an edition's list of versions, identify the same text.
    folders = (locations.PACKAGE, locations.COURSE / "solutions", locations.COURSE / "docs")
    everything = code_files()
    code = {name: path for name, path in everything.items() if not name.startswith(locations.INSTRUCTORS_TOOLS)}
    for folder in folders:
        for path in folder.rglob("*"):
            name = path.relative_to(folder.parent)
            if path.is_file() and is_visible(name):
                everything[name.as_posix()] = path
    return f"labsupport {formats.VERSION} (code {digest(code)}, build {digest(everything)})"


def code_files() -> dict[str, Path]:
    """Return the course's files that can affect a verdict, by the paths that they have in a Git checkout."""
    package = locations.PACKAGE
    course = locations.COURSE
    # The locks decide the versions of the libraries that checks use.
    files = {path.relative_to(package.parent).as_posix(): path for path in package.glob("environment/*.txt")}
    interfaces = [path for path in (course / "lessons" / "idl").glob("*") if path.suffix in (".proto", ".thrift")]
    files |= {path.relative_to(course).as_posix(): path for path in (*interfaces, *course.glob("pyproject.toml"))}
    return dict(_modules(package, package.name)) | {
        name: path for name, path in files.items() if is_visible(Path(name))
    }


def _modules(folder: Path, prefix: str) -> Iterator[tuple[str, Path]]:
    """Yield the name and the path of each module below a folder of the package, without entering its caches."""
    for entry in list(os.scandir(folder)):
        if entry.name.startswith(HIDDEN_PREFIXES) or entry.name == "course_files":
            continue
        if entry.is_dir(follow_symlinks=False):
            yield from _modules(folder / entry.name, f"{prefix}/{entry.name}")
        elif entry.name.endswith(".py"):
            yield f"{prefix}/{entry.name}", folder / entry.name


def digest(files: Mapping[str, Path]) -> str:
    """Return a hash of 12 hexadecimal digits over the names and the contents of some files."""
    total = hashlib.sha256()
    for name, path in sorted(files.items()):
        total.update(name.encode() + hashlib.sha256(path.read_bytes()).digest())
    return total.hexdigest()[:12]
