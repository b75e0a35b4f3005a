"""The messages that `reader` exchanges: a request to read a submitted file, and the file's contents."""

from __future__ import annotations

import dataclasses
from collections.abc import Collection
from typing import NamedTuple

from labsupport.checks.answer_files import MAX_MODULES
from labsupport.submissions.assemble import Assembled
from labsupport.submissions.notebooks import Defect
from labsupport.submissions.written import WrittenAnswer
from labsupport.submissions.written_cells import AddedCell

MAX_VERSIONS = 10  # At most this many notebooks are graded per learner and lesson.
TOO_MANY_MODULES = f"the submission has more Python files than the limit of {MAX_MODULES}"


@dataclasses.dataclass(frozen=True)
class FileRequest:
    """A file to read.

    Attributes:
        path: The file, or the archive that contains it.
        name: Its name in messages. If this is empty, the file is an archive whose members are to be listed.
        member: Its name in the archive, or an empty string.
        as_module: Whether to read it as a Python module instead of a notebook.
    """

    path: str
    name: str = ""
    member: str = ""
    as_module: bool = False


@dataclasses.dataclass(frozen=True)
class ParsedNotebook:
    """One notebook or project file in a submitted file.

    Attributes:
        digest: The SHA-256 of its bytes.
        lesson: The number of its lesson.
        warnings: What the instructor should know about the file, one line each.
        exercises: Its answer to each exercise of the lesson.
        path: Its path in the submitted archive, or an empty string if it is the submitted file itself.
        is_project: Whether its lesson is a project.
        is_python_file: Whether it is a Python file. `linking` then adds the code that imports its answers.
        written: The files that the notebook writes with ``%%writefile``, if an answer is in one of them.
        written_answers: Its answers to the lesson's questions in prose.
        added_cells: The cells that the learner added or edited, if the lesson has such a question.
    """

    name: str
    digest: str
    lesson: str
    warnings: tuple[str, ...]
    exercises: tuple[Assembled, ...]
    path: str = ""
    is_project: bool = False
    is_python_file: bool = False
    written: dict[str, str] = dataclasses.field(default_factory=dict)
    written_answers: tuple[WrittenAnswer, ...] = ()
    added_cells: tuple[AddedCell, ...] = ()


class Refusal(NamedTuple):
    """A file that cannot be graded, the reason, and the number of its lesson if the file shows that."""

    name: str
    why: str
    lesson: str = ""
    defect: Defect = Defect.MALFORMED


@dataclasses.dataclass(frozen=True)
class FileContents:
    """The reply to a `FileRequest`.

    Attributes:
        modules: The source of its Python files, by `ParsedNotebook.path`.
        members: The files in a listed archive, in their stored order. It is None if the archive is unreadable.
        digest: The SHA-256 of its bytes, or an empty string if they were not read.
        unread: The names of some files in it that were not read, Python files first.
        omitted: Why each of its other Python files was not read, by the same paths as in `modules`.
        is_provisional: Whether the machine may have caused the refusal, so that the next run reads the file again.
        stops, damaged_stops: Its notebooks of the tour. The reader does not know whether the term assigns them, so
            `refused` lists them too, and they count only after `with_stops`.
    """

    notebooks: tuple[ParsedNotebook, ...] = ()
    refused: tuple[Refusal, ...] = ()
    modules: dict[str, str] = dataclasses.field(default_factory=dict)
    members: tuple[str, ...] | None = None
    digest: str = ""
    unread: tuple[str, ...] = ()
    is_provisional: bool = False
    stops: tuple[ParsedNotebook, ...] = ()
    damaged_stops: tuple[Refusal, ...] = ()
    omitted: dict[str, str] = dataclasses.field(default_factory=dict)

    def with_stops(self, assigned: Collection[str]) -> FileContents:
        """Return the contents in which the tour's notebooks with these numbers are lessons like any other."""
        stops = [one for one in self.stops if one.lesson in assigned]
        damaged = [one for one in self.damaged_stops if one.lesson in assigned]
        if not stops and not damaged:
            return self
        refused = [one for one in self.refused if one.defect is not Defect.UNGRADED]
        return dataclasses.replace(self, notebooks=(*self.notebooks, *stops), refused=(*refused, *damaged))

    @classmethod
    def refusing(cls, request: FileRequest, why: str, defect: Defect = Defect.MALFORMED) -> FileContents:
        """Return a `FileContents` that only reports why the requested file cannot be read."""
        return cls(refused=(Refusal(request.name, why, defect=defect),))
