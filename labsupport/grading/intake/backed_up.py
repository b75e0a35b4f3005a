"""Tell the copies that ``update`` keeps in backups/ from a learner's work, if a whole course folder is submitted.

Their dated folders name no learner, and a copy counts only if nothing outside them answers its lesson.
"""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Mapping
from typing import Protocol, TypeVar

from labsupport.grading.intake.contents import FileContents, ParsedNotebook
from labsupport.publish import backups

# This matches the folders of `backups.new_directory`. Some zip programs separate folders with backslashes.
DATED_FOLDER = re.compile(rf"((?:^|[/\\]){backups.FOLDER})[/\\]\d{{4}}-\d\d-\d\d_\d{{6}}(?:-\d+)?(?=[/\\])")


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
    """Return a path without its dated folders, which would look like the names of different learners."""
    return DATED_FOLDER.sub(r"\1", path)


def has_answer(notebook: ParsedNotebook) -> bool:
    """Return whether a notebook answers one of its exercises."""
    return any(answer.has_work for answer in notebook.exercises)


def without_spares(submitted: Mapping[File, FileContents]) -> dict[File, FileContents]:
    """Return one learner's files without the backups, readable or not, of lessons that another file answers."""
    answered = set()
    for file, contents in submitted.items():
        own = [one for one in contents.notebooks if not is_backup(file.member or file.path, one.path)]
        answered |= {one.lesson for one in own if has_answer(one)}
    kept = {}
    for file, contents in submitted.items():
        outer = file.member or file.path
        notebooks = [one for one in contents.notebooks if not (one.lesson in answered and is_backup(outer, one.path))]
        # `update` also backs up a notebook that is too damaged to show its lesson.
        settled = answered | {""} if answered else answered
        refused = [one for one in contents.refused if not (one.lesson in settled and is_backup(outer, one.name))]
        kept[file] = dataclasses.replace(contents, notebooks=tuple(notebooks), refused=tuple(refused))
    return kept
