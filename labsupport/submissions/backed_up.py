"""Tell the copies that ``update`` keeps in backups/ from a learner's work, if a whole course folder is submitted.

Nothing in their dated folders names a learner, and a copy counts only if it has the only answer to an exercise.
"""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Mapping
from typing import Protocol, TypeVar

from labsupport.documents import backups
from labsupport.submissions.contents import FileContents, ParsedNotebook

# This matches the folders of `backups.new_directory`. Some zip programs separate folders with backslashes.
DATED_FOLDER = re.compile(rf"((?:^|[/\\]){backups.FOLDER})[/\\]\d{{4}}-\d\d-\d\d_\d{{6}}(?:-\d+)?(?=[/\\])")
# No name below a folder with this name is a learner's. `pack` uses it for a submission with copies.
OWN_VERSIONS = "own_versions"


class Located(Protocol):
    """A submitted file, as `submissions.HandIn` describes it."""

    @property
    def path(self) -> str: ...

    @property
    def member(self) -> str: ...


File = TypeVar("File", bound=Located)


def is_backup(*parts: str) -> bool:
    """Return whether the path with these parts leads through a dated folder."""
    return bool(DATED_FOLDER.search("/".join(parts)))


def undated(path: str) -> str:
    """Return a path with `OWN_VERSIONS` in the place of its dated folders, which would look like learners."""
    return DATED_FOLDER.sub(rf"\1/{OWN_VERSIONS}", path)


def answered(notebook: ParsedNotebook) -> set[str]:
    """Return the IDs of the exercises that a notebook answers."""
    return {answer.exercise for answer in notebook.exercises if answer.has_work}


def without_spares(submitted: Mapping[File, FileContents]) -> dict[File, FileContents]:
    """Return one learner's files without the backups that add no answer, or are damaged beside an answered lesson."""
    exercises: set[str] = set()
    lessons: set[str] = set()
    for file, contents in submitted.items():
        for notebook in contents.notebooks:
            if answered(notebook) and not is_backup(file.member or file.path, notebook.path):
                exercises |= answered(notebook)
                lessons |= {notebook.lesson, ""}  # A damaged backup may not show its lesson.
    kept = {}
    for file, contents in submitted.items():
        outer = file.member or file.path
        notebooks = []
        for notebook in contents.notebooks:
            is_covered = notebook.lesson in lessons and answered(notebook) <= exercises
            if not (is_covered and is_backup(outer, notebook.path)):
                notebooks.append(notebook)
        refused = [one for one in contents.refused if not (one.lesson in lessons and is_backup(outer, one.name))]
        kept[file] = dataclasses.replace(contents, notebooks=tuple(notebooks), refused=tuple(refused))
    return kept
