"""Tell an edited file in lessons/ from one that is only outdated, before ``release`` replaces it.

A file is only outdated if the previous ``release`` wrote it, or if a solved notebook in Git converts to it, as
after a merge. Any other file is backed up. If its cells have an edit that the solved notebook lacks, the release is
refused instead, because learners would silently not get that edit. Answers and outputs are not meant for them.
"""

from __future__ import annotations

import contextlib
import json
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from labsupport.documents import conversion
from labsupport.documents.conversion import Cell, describe, tags_of
from labsupport.documents.versions import cell_digest, source_of
from labsupport.errors import LabError, LearnerError
from labsupport.files import write_atomically
from labsupport.instructor.edition import structure
from labsupport.lessons import catalogue

RECORD_FILE = ".lab-release.json"  # This maps the name of each file in lessons/ to the text that was last generated.
MAX_COMMITS = 20  # This many recent versions of a solved notebook are read from Git.
MAX_NAMED_CELLS = 5
UNREADABLE = (OSError, LabError, *conversion.DAMAGED)


def last_generated(root: Path) -> dict[str, str]:
    """Return the text of each file that the previous ``release`` generated in `root`/lessons, by its name."""
    with contextlib.suppress(*UNREADABLE):
        return dict(json.loads((root / RECORD_FILE).read_bytes()))
    return {}


def remember(root: Path, names: Sequence[str]) -> None:
    """Record that these files in `root`/lessons are now as generated."""
    paths = {name: root / "lessons" / name for name in names}
    texts = {name: path.read_text("utf-8") for name, path in paths.items() if path.is_file()}
    if texts != last_generated(root):
        with contextlib.suppress(OSError):  # An up-to-date course may be read-only.
            write_atomically(root / RECORD_FILE, json.dumps(texts), durable=False)


def files_with_work(changes: Mapping[Path, str | None], root: Path) -> list[Path]:
    """Return the files that need a backup before they get their new text, or are removed if that is None.

    Raises:
        LearnerError: A notebook has an edit that its solved notebook lacks, or would lose a cell that others need.
    """
    generated = last_generated(root)
    found = []
    for path, text in changes.items():
        if not path.is_relative_to(root / "lessons"):
            continue
        name = path.relative_to(root / "lessons").as_posix()
        last = generated.get(name, "")
        if text is None:
            has_work = True
        elif path.suffix == ".ipynb":
            has_work = _has_work(path, _cells(text), last, root / "solutions" / name)
        else:
            has_work = _text(path) not in (last, _git(path.parent, "show", f":./{path.name}"))
        if has_work and path.exists():
            found.append(path)
    return found


def _has_work(path: Path, new: list[Cell], last: str, solved: Path) -> bool:
    present = _cells(_text(path))
    earlier = []
    for version in _generated_versions(last, solved):
        earlier.append(version)
        if version == present or not present:
            break
    digests = _digests(present).items()
    base = min(earlier, key=lambda version: len(_digests(version).items() ^ digests), default=None)
    structure.require_definitions(base or present, conversion.shared_cells(solved), solved)
    if present in (*earlier, new):
        return False
    if present and base is None and path.stat().st_mtime > solved.stat().st_mtime:
        base = new  # Without Git, only the files' times show on which side the first edit was made.
    if present and base and (lost := _lost_edits(base, present, new)):
        lines = [f"{path} is generated, and has edits that learners would not get:", *lost[:MAX_NAMED_CELLS]]
        lines += [f"and {len(lost) - MAX_NAMED_CELLS} more"] if len(lost) > MAX_NAMED_CELLS else []
        raise LearnerError(
            "\n  ".join(lines),
            do=f"make these edits in {solved}, or move the edited file out of lessons/; nothing was changed",
        )
    return True


def _lost_edits(base: Sequence[Cell], present: Sequence[Cell], new: Sequence[Cell]) -> list[str]:
    """Describe each difference between `base` and `present` in a cell that `new` has left as it was."""
    before, now, after = map(_digests, (base, present, new))
    known = {*before.values(), *after.values()}
    lost = []
    for cell in present:
        name = cell["id"]
        is_ignored = "exercise" in tags_of(cell) or not (source_of(cell).strip() or name in before)
        if not is_ignored and now[name] not in known and after.get(name) == before.get(name):
            lost.append(f"{describe(cell)} was {'changed' if name in before else 'added'}")
    for cell in base:
        name = cell["id"]
        if name not in now and before[name] not in now.values() and after.get(name) == before[name]:
            lost.append(f"{describe(cell)} was deleted")
    return lost


def _generated_versions(last: str, solved: Path) -> Iterator[list[Cell]]:
    """Yield the cells of a notebook's earlier generated versions, the likeliest first."""
    if cells := _cells(last):
        yield cells
    commits = _git(solved.parent, "rev-list", "--all", f"--max-count={MAX_COMMITS}", "--", solved.name).split()
    for commit in ("", "HEAD", *commits):  # The empty name is Git's index, which has the result of a merge.
        with contextlib.suppress(*UNREADABLE):
            version = _git(solved.parent, "show", f"{commit}:./{solved.name}")
            yield conversion.converted(catalogue.solved_text(solved, version))["cells"]


def _digests(cells: Sequence[Cell]) -> dict[str, str]:
    return {cell["id"]: cell_digest(cell) for cell in cells}


def _cells(text: str) -> list[Cell]:
    """Return a notebook's cells, or none if it is damaged."""
    with contextlib.suppress(*UNREADABLE):
        return conversion.cells_of(text)
    return []


def _text(path: Path) -> str:
    return path.read_text("utf-8", "replace") if path.exists() else ""


def _git(folder: Path, *arguments: str) -> str:
    """Return the output of a Git command, which is empty outside a repository or without Git."""
    with contextlib.suppress(OSError):
        done = subprocess.run(["git", *arguments], cwd=folder, capture_output=True, check=False)
        return done.stdout.decode("utf-8", "replace")
    return ""
