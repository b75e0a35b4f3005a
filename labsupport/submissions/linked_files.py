"""Decide which of the files that a learner's own text links to go into a submission.

Pictures in or below the notebook's folder do. Any other file may be private or large, so it is only named.
"""

from __future__ import annotations

import collections
import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from labsupport import locations
from labsupport.checks.exercise import Lesson
from labsupport.documents import conversion, edition_files, links
from labsupport.submissions import notebooks
from labsupport.submissions.linked_pictures import MAX_PICTURE_BYTES, PICTURE_TYPES

NO_FILE = ("http:", "https:", "//", "data:", "attachment:")  # Such an address is on the web, or inside the notebook.
# JupyterLab's "Copy Download Link" gives such an address, which leads to a file only on the learner's machine.
SERVED = re.compile(r"https?://(?:127\.0\.0\.1|localhost|\[::1\])(?::\d+)?(?:/.*?)?/files/(?P<name>.+)", re.IGNORECASE)
ONLY_SERVED = "its link is an address of your own JupyterLab; link to it by its path from the notebook's folder"


def pictures(packed: Mapping[Path, Lesson], left_out: dict[Path, str]) -> list[Path]:
    """Return the pictures to submit with some notebooks.

    Args:
        packed: The notebooks, each with its lesson.
        left_out: Receives every other linked file, with the reason.
    """
    handed_out = edition_files.read_manifest(locations.COURSE)
    sizes: dict[Path, int] = {}
    for notebook, lesson in packed.items():
        own_links = _added_links(notebook, lesson)
        for served in filter(None, map(SERVED.fullmatch, own_links)):
            left_out.setdefault(Path(served["name"]), ONLY_SERVED)
        for path in _linked_files(notebook, own_links):
            if path in sizes or _came_with_edition(path, handed_out):
                continue
            if why := _obstacle(path, notebook.parent, room=MAX_PICTURE_BYTES - sum(sizes.values())):
                left_out.setdefault(path, why)
            else:
                sizes[path] = path.stat().st_size
    return list(sizes)


def _added_links(notebook: Path, lesson: Lesson) -> list[str]:
    """Return the links that the notebook has more often than the lesson's own text."""
    original = conversion.unedited(lesson)
    given = collections.Counter(_links(original) if original else ())
    return list(collections.Counter(_links(notebook.read_bytes())) - given)


def _linked_files(notebook: Path, own_links: list[str]) -> Iterator[Path]:
    """Yield the files and the missing pictures to which some links in a notebook lead."""
    for link in own_links:
        if link.lower().startswith(NO_FILE):
            continue
        path = Path(os.path.abspath(notebook.parent / link.removeprefix("file://")))
        # Prose such as "[1]: Lamport" looks like a link too, and leads to no file.
        if _is_picture(path) or os.path.isfile(path):
            yield path


def _links(notebook: bytes) -> Iterator[str]:
    for _, text in notebooks.parse(notebook).texts:
        yield from links.linked(text)


def _is_picture(path: Path) -> bool:
    return path.suffix.lower() in PICTURE_TYPES


def _came_with_edition(path: Path, handed_out: Mapping[str, str]) -> bool:
    """Return whether the instructor has the file. Learners have no unedited copy of an instructor's notebook."""
    name = Path(os.path.relpath(path, locations.COURSE)).as_posix()
    if name not in handed_out or not os.access(path, os.R_OK):
        return False
    return path.suffix == ".ipynb" or edition_files.digest_in_manifest(name, path.read_bytes()) == handed_out[name]


def _obstacle(path: Path, folder: Path, room: int) -> str:
    """Return why a linked file cannot go with a notebook in `folder` and what to do, or "" if it can."""
    if not _is_picture(path):
        return "only linked pictures are packed; if your instructor needs it, submit it too"
    if not (os.path.isfile(path) and os.access(path, os.R_OK)):
        return "your text links to it, but it is missing or cannot be read; correct the link"
    if not path.is_relative_to(folder):
        return "it is outside the notebook's folder; copy it there, and correct the link"
    if path.resolve() != folder.resolve() / path.relative_to(folder):
        return "its path has a symbolic link; copy the picture itself into the notebook's folder"
    if path.stat().st_size > room:
        return f"the pictures would exceed {MAX_PICTURE_BYTES // 1_000_000} MB together; save them in a smaller size"
    return ""
