"""Choose the files that the website has besides its notebooks: pages, pictures, programs and data."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from pathlib import Path

from labsupport import locations
from labsupport.checks.exercise import Lesson
from labsupport.lessons import catalogue
from labsupport.publish import edition, pages, selection, shipped

# The lessons and the manual show or link to the course's files in these folders.
FOLDERS = ("lessons/images/", "lessons/idl/", "lessons/examples/", "docs/terms/")


def selected(lessons: Collection[Lesson]) -> dict[str, bytes]:
    """Return the files that learners get on a site with these lessons."""
    withheld = [edition.file_of(one) for one in catalogue.lessons() if one not in lessons]
    return selection.Selection(locations.COURSE, withheld).final()


def beside_notebooks(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Return those of the selected `files` that a visitor opens or downloads, or that a lesson's code reads."""
    added = [name for name in files.keys() - shipped.listed() if name.startswith(("lessons/", "docs/"))]
    lesson_pages = [f"lessons/{name}" for name in edition.LESSON_PAGES]
    in_folders = [name for name in files if name.startswith(FOLDERS)]
    return {name: files[name] for name in (*in_folders, *lesson_pages, *sorted(added))}


def downloads(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Return the files that the book offers as they are. Sphinx would turn a page or a notebook into HTML."""
    beside = beside_notebooks(files)
    return {name: data for name, data in beside.items() if not pages.is_page(name) and not name.endswith(".ipynb")}


def write(folder: Path, files: Mapping[str, bytes]) -> None:
    """Write `files` below `folder`."""
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
