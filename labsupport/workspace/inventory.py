"""List the learner's files in a copy of the course: those that can move to another copy, and those that cannot."""

from __future__ import annotations

import contextlib
import dataclasses
import re
from pathlib import Path

from labsupport import locations
from labsupport.documents import backups, edition_files, versions
from labsupport.errors import SetupError
from labsupport.files import INCIDENT_FOLDER
from labsupport.workspace.folder import Record
from labsupport.workspace.repository import Repository, is_clone

# Tools create these files and folders, and create them again when they are missing.
GENERATED = re.compile(
    r"\.(git|venv|lab-.*|ipynb_checkpoints|\w+_cache|hypothesis|DS_Store|.*\.partial)|__pycache__|.*\.(pyc|egg-info)"
)
CHECKOUT_FILES = {*edition_files.FOR_LEARNERS, ".github", ".gitignore", ".gitattributes", ".dockerignore"} - {"lessons"}
# A working folder may lie among unrelated files, so larger entries beside lessons/ are named instead of copied.
MAX_ENTRY_BYTES = 50_000_000


@dataclasses.dataclass
class Inventory:
    """The names of a copy's files, relative to its root.

    Attributes:
        movable: Everything in lessons/, and the learner's own files beside it.
        progress: The progress files. Earlier releases wrote one in each folder in which a kernel started.
        staying: The files and folders that may contain work, but do not belong in another copy.
    """

    movable: list[str] = dataclasses.field(default_factory=list)
    progress: list[str] = dataclasses.field(default_factory=list)
    staying: list[str] = dataclasses.field(default_factory=list)


def take(source: Path, destination: Path) -> Inventory:
    """Return the inventory of the copy in `source`, whose work is about to move to `destination`."""
    found = Inventory()
    course_entries = set(CHECKOUT_FILES) if locations.is_checkout(source) else set()
    if course_entries and (source / "solutions").is_dir():
        course_entries |= {"solutions", "tests"}
    given = {} if course_entries else Record.load(source).given
    course_files = []
    for entry in sorted(source.iterdir()):
        names = _files(entry, source, destination.resolve(), found)
        if entry.name == "lessons":
            found.movable += names
        elif entry.name in course_entries:
            course_files += names
        elif entry.name == backups.FOLDER or sum((source / name).stat().st_size for name in names) > MAX_ENTRY_BYTES:
            found.staying.append(entry.name)
        elif entry.name.startswith("."):  # Settings may refer to the old folder, or contain secrets.
            found.staying += [name for name in names if _digest(source / name) not in given.get(name, {})]
        else:
            found.movable += names
    found.staying += _edited(course_files, source, destination)
    return found


def _files(path: Path, source: Path, destination: Path, found: Inventory) -> list[str]:
    """Return the ordinary files at or below `path`. Add progress files and whatever cannot be copied to `found`."""
    name = path.relative_to(source).as_posix()
    if path.name == locations.PROGRESS_FILE and not name.startswith("solutions/"):
        found.progress.append(name)
    if GENERATED.fullmatch(path.name) or path == destination:
        return []
    with contextlib.suppress(PermissionError):
        if path.is_file():
            path.open("rb").close()
            return [name]
        is_link = path.is_symlink() and name != "lessons"
        is_installation = (path / "pyvenv.cfg").exists() or locations.is_course(path)
        if path.is_dir() and not is_link and not is_installation and path.name != INCIDENT_FOLDER:
            if is_clone(path):
                found.staying.append(f"{name}/.git")
            return [file for entry in sorted(path.iterdir()) for file in _files(entry, source, destination, found)]
    found.staying.append(name)
    return []


def _edited(names: list[str], source: Path, destination: Path) -> list[str]:
    """Return the files that the learner added to the course's own folders or edited there, as far as that is known."""
    if manifest := edition_files.read_manifest(source):
        digests = {name: edition_files.digest_in_manifest(name, (source / name).read_bytes()) for name in names}
        return [name for name in names if name != edition_files.MANIFEST and manifest.get(name) != digests[name]]
    if is_clone(source):
        with contextlib.suppress(SetupError):
            repository = Repository(source)
            tree = repository.tree(repository.optional("merge-base", "HEAD", "@{upstream}") or "HEAD")
            tracked = [name for name in names if name in tree]
            paths = "".join(f"{name}\n" for name in tracked).encode("utf-8", "surrogateescape")
            blobs = repository.run("hash-object", "--stdin-paths", stdin=paths).decode().split()
            unedited = {name for name, blob in zip(tracked, blobs, strict=True) if tree[name].blob == blob}
            return [name for name in names if name not in unedited]
    return [name for name in names if not name.startswith("labsupport/") and not (destination / name).exists()]


def _digest(path: Path) -> str:
    return versions.digest(path.read_bytes())
