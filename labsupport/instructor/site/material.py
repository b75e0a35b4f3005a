"""Choose the files that the website has besides its notebooks: pages, pictures, programs and data."""

from __future__ import annotations

import copy
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

import nbformat

from labsupport import locations
from labsupport.checks.exercise import Lesson
from labsupport.documents import edition_files, pages, shipped
from labsupport.instructor.edition import edition, navigation, selection
from labsupport.lessons import catalogue, route

# The lessons and the manual show or link to the course's files in these folders.
FOLDERS = ("lessons/images/", "lessons/idl/", "lessons/examples/", "docs/terms/", "docs/example-checks/")
EXAMPLES_PAGE = "lessons/examples/README.md"


def selected(lessons: Collection[Lesson]) -> dict[str, bytes]:
    """Return the files that learners get on a site with these lessons."""
    absent = absent_from(lessons)
    files = selection.Selection(locations.COURSE, [edition.file_of(one) for one in absent]).final()
    for name, data in files.items():
        if name.startswith("lessons/") and name.endswith(".md"):
            files[name] = navigation.without_links(data.decode(), absent, navigation.in_full_course).encode()
    return files


def absent_from(lessons: Collection[Lesson]) -> list[Lesson]:
    """Return the course's lessons that a site with `lessons` lacks."""
    return [one for one in catalogue.lessons() if one not in lessons]


def with_directions(
    lesson: Lesson, recording: nbformat.NotebookNode, lessons: Sequence[Lesson]
) -> nbformat.NotebookNode:
    """Return a notebook that leads on to the next of the site's `lessons`, and links to no others, as in an edition."""
    absent = absent_from(lessons)
    if not absent:
        return recording
    notebook = copy.deepcopy(recording)
    navigation.add_directions(notebook.cells, lesson, route.visits(lessons, ()))
    for cell in notebook.cells:
        if cell["cell_type"] == "markdown":
            cell["source"] = navigation.without_links(cell["source"], absent, navigation.in_full_course)
    return nbformat.from_dict(notebook)


def beside_notebooks(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Return those of the selected `files` that a visitor opens or downloads, or that a lesson's code reads."""
    added = [name for name in files.keys() - shipped.listed() if name.startswith(("lessons/", "docs/"))]
    lesson_pages = [f"lessons/{name}" for name in edition_files.LESSON_PAGES]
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
