"""Parse submitted files, and extract from each notebook the code that has to run for each exercise.

This module runs in the sandbox, because a small file can exhaust a machine. A zip file of 40 kB can hold gigabytes,
parsed JSON takes up to fifty times its size, and some short texts keep Python's or IPython's parser busy for hours.
In the sandbox, such a file only ends one process and is refused.

`serve` is a driver for `labsupport.observe.child`, and `execution.reading` is its other end.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import hashlib
import importlib.util
import io
import itertools
import os
import pickle
import posixpath
import re
import socket
import traceback
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path, PurePosixPath
from typing import IO, Any

from labsupport import statements
from labsupport.checks import answer_files
from labsupport.errors import LabBug
from labsupport.lessons import catalogue, omissions
from labsupport.questions.question import MAGIC
from labsupport.submissions import (
    archives,
    backed_up,
    checksums,
    editions,
    later_requirements,
    linked_pictures,
    notebooks,
    projects,
    python_versions,
    records,
    ungraded,
)
from labsupport.submissions.added_cells import code_answers
from labsupport.submissions.archives import SKIPPED, Archive
from labsupport.submissions.assemble import EXERCISE_CELL_SCORE, Assembled, Pristine
from labsupport.submissions.contents import TOO_MANY_MODULES, FileContents, FileRequest, ParsedNotebook, Refusal
from labsupport.submissions.notebooks import MAX_FILE_BYTES, Cell, Defect, Unreadable, refuse_if_too_large
from labsupport.submissions.written import read_written, to_mark
from labsupport.submissions.written_cells import Shrinker

MAX_ARCHIVE_DEPTH = 3  # Archives may be nested this deeply.
MAX_NOTEBOOKS = 75  # At most this many notebooks are read from one submission.
MAX_UNREAD_NAMES = 5
MAX_OMITTED_MODULES = 500  # At most this many of the Python files that were not read are remembered.
MAX_PATH_LENGTH = 500  # A Python file with a longer path in an archive is not read.
CELL_ID = re.compile(rb'"(?:grade_)?id": ?"([\w-]{1,64})"')
TITLE_BYTES = 400  # A notebook's title is within this many bytes of the start of its file.
SAVED_LESSONS = "lessons.pickle"
PRISTINE: list[Pristine] = []


def save_lessons(modules: Sequence[str], folder: str) -> None:
    """Save the lessons' unedited cells for `warm`. Finding them reads the solutions, which the zygote must not do."""
    Path(folder, SAVED_LESSONS).write_bytes(pickle.dumps([(one.cells, one.prose) for one in map(pristine_of, modules)]))


def warm(modules: Sequence[str], folder: str) -> None:
    """Load the saved lessons in advance, so that the forked processes that parse submissions inherit them."""
    saved = pickle.loads(Path(folder, SAVED_LESSONS).read_bytes())
    for module, (cells, prose) in zip(modules, saved, strict=True):
        PRISTINE.append(Pristine.of_cells(catalogue.defined_in(module), cells, prose))
        editions.preload(PRISTINE[-1])


def pristine_of(module: str) -> Pristine:
    """Import the lesson that `module` defines, and return it with its unedited notebook.

    If the module has a ``FOLDER``, the notebook is read from there.
    """
    found = importlib.import_module(module.partition(":")[0])
    return Pristine.of(catalogue.defined_in(module), getattr(found, "FOLDER", None))


def load_lessons(modules: Sequence[str]) -> tuple[dict[str, Pristine], list[str]]:
    """Return the lessons by module name, and a warning for each lesson that cannot be loaded.

    Args:
        modules: The modules that hold the lessons. If it is empty, the course's lessons and the tour are used.
    """
    found, problems = {}, []
    for name in modules or (*catalogue.STOP_MODULES, *catalogue.lesson_modules()):
        try:
            found[name] = pristine_of(name)
        except (ImportError, FileNotFoundError, LabBug) as error:
            if not (isinstance(error, FileNotFoundError) and _is_omitted(name)):
                problems.append(f"{name} cannot be graded: {error}".splitlines()[0])
    return found, problems


def _is_omitted(module: str) -> bool:
    return module in catalogue.STOP_MODULES or catalogue.defined_in(module).number in omissions.current().lessons


def serve(_: Any, __: Any, fd: int) -> None:
    """Serve requests to read files on the socket `fd`, until the socket closes.

    Each request is one byte that carries a file descriptor, followed by a `FileRequest`.
    """
    reader = Reader()
    with socket.socket(fileno=fd) as channel, channel.makefile("rb") as requests:
        while files := socket.recv_fds(channel, 1, 1)[1]:
            request = records.loads(FileRequest, requests.readline())
            with open(files[0], "rb") as file:
                channel.sendall(records.dumps(reader.read(request, file)).encode() + b"\n")


@dataclasses.dataclass
class _Found:
    """Collects what is found in one submitted file: notebooks, Python modules, and files that cannot be graded."""

    notebooks: list[ParsedNotebook] = dataclasses.field(default_factory=list)
    refused: list[Refusal] = dataclasses.field(default_factory=list)
    modules: dict[str, str] = dataclasses.field(default_factory=dict)
    digest: str = ""
    unread: list[str] = dataclasses.field(default_factory=list)
    omitted: dict[str, str] = dataclasses.field(default_factory=dict)
    stops: list[ParsedNotebook] = dataclasses.field(default_factory=list)
    damaged_stops: list[Refusal] = dataclasses.field(default_factory=list)


class Reader:
    """Reads files one after another, and keeps the latest archive open.

    Reading all members of an archive therefore takes linear time. For a compressed tar file, which cannot seek
    backward without starting over, that holds if the members are requested in their stored order.

    Args:
        lessons: The lessons that the files may belong to. The default is those that `warm` has loaded.
    """

    def __init__(self, lessons: Sequence[Pristine] | None = None) -> None:
        lessons = PRISTINE if lessons is None else lessons
        self._lessons = [one for one in lessons if not catalogue.is_stop(one.lesson.number)]
        self._stops = [one for one in lessons if catalogue.is_stop(one.lesson.number)]
        self._archive: Archive | None = None
        self._archive_state: tuple[int, ...] = ()
        self._archive_file = contextlib.ExitStack()
        self._cached_characters = 0
        self._shrinker = Shrinker()

    def read(self, request: FileRequest, file: IO[bytes]) -> FileContents:
        """Parse the submitted file that `request` describes, and return its contents. `file` is already open."""
        try:
            return self._contents(request, file)
        except MemoryError:
            return FileContents.refusing(request, "reading the file exceeded the memory limit", Defect.OUT_OF_MEMORY)
        except Exception as error:  # Every known defect of a file raises `Unreadable`, so this is the course's bug.
            frame = traceback.extract_tb(error.__traceback__)[-1]
            where = f"{Path(frame.filename).name}, line {frame.lineno}"
            why = f"the grader's own code raised {error!r:.200} in {where}"
            return dataclasses.replace(FileContents.refusing(request, why, Defect.GRADER), is_provisional=True)

    def _contents(self, request: FileRequest, file: IO[bytes]) -> FileContents:
        if not request.name:
            with contextlib.suppress(Unreadable, MemoryError):
                return FileContents(members=tuple(self._opened(file).sizes))
            return FileContents()
        found = _Found()
        self._shrinker = Shrinker()

        def data_of() -> bytes:
            data = self._data(file, request.member)
            found.digest = hashlib.sha256(data).hexdigest()
            return data

        if request.as_module:
            self._take_module(found, data_of, request.name)
        else:
            self._take(found, data_of, request.name)
        unread = sorted(found.unread, key=lambda name: not answer_files.is_module(name))[:MAX_UNREAD_NAMES]
        return FileContents(
            tuple(found.notebooks),
            tuple(found.refused),
            found.modules,
            digest=found.digest,
            unread=tuple(unread),
            stops=tuple(found.stops),
            damaged_stops=tuple(found.damaged_stops),
            omitted=dict(itertools.islice(found.omitted.items(), MAX_OMITTED_MODULES)),
        )

    def close(self) -> None:
        """Close the archive that was kept open after the last read."""
        self._archive = None
        self._archive_file.close()

    def _data(self, file: IO[bytes], member: str) -> bytes:
        if member:
            return self._opened(file).read(member)
        refuse_if_too_large(os.fstat(file.fileno()).st_size)
        return file.read(MAX_FILE_BYTES + 1)

    def _opened(self, file: IO[bytes]) -> Archive:
        status = os.fstat(file.fileno())
        state = (status.st_dev, status.st_ino, status.st_size, status.st_mtime_ns)
        if self._archive is None or state != self._archive_state:
            self.close()
            self._archive = Archive(self._archive_file.enter_context(os.fdopen(os.dup(file.fileno()), "rb")))
            self._archive_state = state
        return self._archive

    def _take(
        self,
        found: _Found,
        data_of: Callable[[], bytes],
        name: str,
        path: str = "",
        depth: int = 0,
        pictures: Mapping[str, bytes] | None = None,
    ) -> None:
        """Read a notebook or an archive, and add its contents to `found`. If it is unreadable, record the reason.

        Args:
            pictures: The pictures in the archive that has the file.
        """
        data = b""
        try:
            data = data_of()
            if not archives.is_archive(data):
                parsed = self._notebooks(name, data, pictures or {})
                found.notebooks += [dataclasses.replace(one, path=path) for one in parsed]
                return
            if depth == MAX_ARCHIVE_DEPTH:
                raise Unreadable(
                    f"the archive is nested {MAX_ARCHIVE_DEPTH + 1} levels deep, and the limit is {MAX_ARCHIVE_DEPTH}",
                    Defect.NESTED,
                )
            archive = Archive(io.BytesIO(data))
            names = [name for name in archive.sizes if not set(PurePosixPath(name).parts) & SKIPPED]
            modules = [name for name in names if answer_files.is_module(name) and len(name) <= MAX_PATH_LENGTH]
            by_priority = sorted(modules, key=projects.priority)
            modules = by_priority[: answer_files.MAX_MODULES]
            earlier = len(found.notebooks)
            for inner in modules:
                self._take_module(found, functools.partial(archive.read, inner), inner, posixpath.join(path, inner))
            for inner in by_priority[answer_files.MAX_MODULES :]:
                found.omitted[posixpath.join(path, inner)] = TOO_MANY_MODULES
            candidates = _likely_notebooks(names, archive.kind, has_project=len(found.notebooks) > earlier)
            others = sorted(set(names) - {*modules, *candidates})
            found.unread += [name for name in others if not posixpath.basename(name).startswith(".")]
            packed = _pictures_in(archive) if data.endswith(archives.PACK_SIGNATURE) else {}
            for inner in sorted(candidates, key=backed_up.is_backup):  # Backups must not use up the limit.
                if len(found.notebooks) + len(found.refused) >= MAX_NOTEBOOKS:
                    if _is_spare(inner, found):
                        continue
                    raise Unreadable(
                        f"the archive has {len(candidates):,} notebooks, and only {MAX_NOTEBOOKS} per submission "
                        "are read",
                        Defect.TOO_MANY_NOTEBOOKS,
                    )
                inner_data = functools.partial(archive.read, inner)
                self._take(found, inner_data, inner, posixpath.join(path, inner), depth + 1, packed)
            if not found.notebooks and not found.refused:
                why = f"the {archive.kind} contains no notebook, and its Python files answer no project"
                raise Unreadable(why, Defect.NO_PROJECT)
        except Unreadable as error:
            found.refused.append(_refusal(name, data, error, self._lessons))
            if found.refused[-1].defect is Defect.UNGRADED:
                self._take_stops(found, data, name, path)
        except MemoryError:
            found.refused.append(
                Refusal(name, "reading the notebook exceeded the memory limit", "", Defect.OUT_OF_MEMORY)
            )

    def _take_stops(self, found: _Found, data: bytes, name: str, path: str) -> None:
        """Add a notebook to `found` once for each stop of the tour whose task it has."""
        try:
            document = notebooks.parse(data)
        except Unreadable as error:
            damaged = [one.lesson for one in self._stops if ungraded.has_task(one.lesson, _cell_ids(data))]
            found.damaged_stops += [Refusal(name, str(error), one.number, error.defect) for one in damaged]
            return
        ids = {cell.name for cell in document.cells}
        sources = {cell.source.strip() for cell in document.cells}
        for stop in self._stops:
            if ungraded.has_task(stop.lesson, ids, sources):
                parsed = self._answers(name, data, document, stop, stop.recognized(document.cells))
                found.stops += [dataclasses.replace(one, path=path) for one in parsed]

    def _notebooks(self, name: str, data: bytes, pictures: Mapping[str, bytes]) -> list[ParsedNotebook]:
        """Parse a notebook of a numbered lesson. With another linked picture, it is another version."""
        document, digests = linked_pictures.attached(notebooks.parse(data), posixpath.dirname(name), pictures)
        self._bound_caches(sum(len(cell.source) for cell in document.cells))
        return self._answers(name, data + digests, document, *_lesson_of(name, document.cells, self._lessons))

    def _answers(
        self, name: str, data: bytes, document: notebooks.Document, pristine: Pristine, cells: Sequence[Cell]
    ) -> list[ParsedNotebook]:
        """Return a notebook with its answers, followed by any project file that it writes with ``%%writefile``."""
        answers = [editions.with_waiver(answer, pristine, cells, document.texts) for answer in pristine.assemble(cells)]
        answers = [later_requirements.with_exemption(answer, cells, document.stamp) for answer in answers]
        answers = [python_versions.with_version(answer, cells, document.python) for answer in answers]
        answers = [editions.with_preview_note(answer, pristine, cells, document.stamp) for answer in answers]
        code = code_answers(pristine, cells, answers) if pristine.prose else set()
        prose, added = read_written(pristine, document, code, self._shrinker)
        by_id = {one.exercise: one for one in (*answers, *to_mark(pristine, document, prose, added))}
        answers = [by_id[one.id] for one in pristine.lesson.exercises]
        notebook = _parsed(name, data, pristine, answers, document.warnings)
        notebook = dataclasses.replace(notebook, written_answers=prose, added_cells=added)
        written = answer_files.written(cell.source for cell in cells)
        if any(answer.checked_file for answer in answers):
            notebook = dataclasses.replace(notebook, written=written)
        found = [notebook]
        for path in [*filter(answer_files.is_module, written)][: answer_files.MAX_MODULES]:
            for project in _projects(path, written[path], [pristine]):
                answers = [dataclasses.replace(one, checked_file=path) for one in project.exercises if not one.missing]
                if answers:
                    project = dataclasses.replace(project, exercises=tuple(answers), written=written)
                    found.append(dataclasses.replace(project, name=f"{name}/{project.name}"))
        return found

    def _take_module(self, found: _Found, data_of: Callable[[], bytes], name: str, path: str = "") -> None:
        """Add a Python file to `found`, or skip the file if it is unreadable.

        An answer that imports a skipped file is later flagged for review. A project file also counts as a submission of
        its own, so it is reported if it is unreadable.
        """
        data = b""
        try:
            data = data_of()
            if len(data) > answer_files.MAX_MODULE_BYTES:
                raise Unreadable(
                    f"the file has {len(data):,} bytes, and the limit is {answer_files.MAX_MODULE_BYTES:,}"
                )
            source = importlib.util.decode_source(data)
        except (Unreadable, MemoryError, SyntaxError, UnicodeError, LookupError) as error:
            # Without its zero bytes, UTF-16 is legible enough to show what the file defines.
            legible = data[: notebooks.MAX_CODE_LENGTH].replace(b"\0", b"").decode("ascii", "ignore")
            answered = (one.lesson for one in self._lessons if projects.is_project(one.lesson, name, legible))
            if lesson := next(answered, projects.lesson_of(name)):
                why = f"the project file cannot be read: {error}"
                found.refused.append(Refusal(PurePosixPath(name).name, why, lesson.number, Defect.PROJECT_FILE))
            else:
                found.unread.append(name)
                found.omitted[path] = str(error) or type(error).__name__
            return
        self._bound_caches(len(source))
        found.modules[path] = source
        found.notebooks += [dataclasses.replace(one, path=path) for one in _projects(name, source, self._lessons)]

    def _bound_caches(self, characters: int) -> None:
        """Clear the parser's caches when they grow large, so that enough memory is left to parse the next notebook."""
        self._cached_characters += characters
        if self._cached_characters > notebooks.MAX_CODE_LENGTH:
            self._cached_characters = characters
            statements.statements.cache_clear()
            statements.form.cache_clear()


def _pictures_in(archive: Archive) -> dict[str, bytes]:
    """Return an archive's pictures up to `pack`'s limit. A damaged one must not cost the learner the notebook."""
    pictures = {}
    room = linked_pictures.MAX_PICTURE_BYTES
    for name, size in archive.sizes.items():
        if name.lower().endswith(linked_pictures.PICTURE_TYPES) and size <= room:
            room -= size
            with contextlib.suppress(Unreadable):
                pictures[name] = archive.read(name)
    return pictures


def _is_spare(name: str, found: _Found) -> bool:
    """Return whether an archive's member is the backup of a notebook that has been read, and has an answer."""
    answered = [one.name for one in (*found.notebooks, *found.stops) if backed_up.answered(one)]
    originals = tuple(f"{PurePosixPath(one).stem}." for one in answered if not backed_up.is_backup(one))
    return backed_up.is_backup(name) and posixpath.basename(name).startswith(originals)  # A label may follow.


def _projects(path: str, source: str, lessons: Sequence[Pristine]) -> list[ParsedNotebook]:
    """Return a Python file as a submission to each of the projects that it answers."""
    found = []
    for pristine in lessons:
        if not projects.is_project(pristine.lesson, path, source):
            continue
        answers = [
            Assembled(one.id, code=source, takes=tuple(one.takes), is_begun=pristine.is_begun(one, source))
            for one in pristine.lesson.exercises
        ]
        if pristine.is_starter(source):
            answers = [dataclasses.replace(one, code="", missing="the starter file is unchanged") for one in answers]
        parsed = _parsed(PurePosixPath(path).name, source.encode(), pristine, answers)
        found.append(dataclasses.replace(parsed, is_python_file=True))
    return found


def _parsed(
    name: str, data: bytes, pristine: Pristine, answers: Sequence[Assembled], warnings: Sequence[str] = ()
) -> ParsedNotebook:
    """Build the record of a submitted file, with its digest and the checksums that the similarity search needs."""
    exercises = tuple(
        dataclasses.replace(one, checksums=checksums.packed(checksums.runs("" if one.is_written else one.code)))
        for one in answers
    )
    digest = hashlib.sha256(data).hexdigest()
    lesson = pristine.lesson
    return ParsedNotebook(name, digest, lesson.number, tuple(warnings), exercises, is_project=bool(lesson.project_file))


def _lesson_of(name: str, cells: Sequence[Cell], lessons: Sequence[Pristine]) -> tuple[Pristine, list[Cell]]:
    """Identify a notebook's lesson from its cell IDs, or else from the exercises that the notebook checks or answers.

    Returns:
        The lesson, and the cells with the names that they have in it.

    Raises:
        Unreadable: No lesson fits, or several fit equally well.
    """
    recognized = [(pristine, pristine.recognized(cells)) for pristine in lessons]
    best = max(recognized, key=lambda one: one[0].likeness(one[1], name), default=None)
    if best and best[0].likeness(best[1]) >= EXERCISE_CELL_SCORE:
        return best
    found = [statement for cell in cells for statement in statements.statements(cell.source)]
    checked = {call.exercise for statement in found for call in statement.course_calls}
    checked |= {match[1] for cell in cells if (match := MAGIC.match(cell.source))}
    if not any(one.id in checked for pristine in lessons for one in pristine.lesson.exercises):
        # The primer, the tour or an instructor's lesson may define a name such as `worker`, which is then no answer.
        if refusal := ungraded.refusal({cell.name for cell in cells}, {cell.source.strip() for cell in cells}):
            raise refusal
        own = {exercise.partition(".")[0] for exercise in checked} & catalogue.INSTRUCTORS_NUMBERS
        if own := own - {pristine.lesson.number for pristine in lessons}:
            raise Unreadable(f"the notebook belongs to the added lesson {min(own)}", Defect.OTHER_COURSE)
    scores = [(pristine.answered(cells), pristine.likeness(named, name)) for pristine, named in recognized]
    fitting = [one for one, score in zip(recognized, scores, strict=True) if score == max(scores)]
    if not any(map(any, scores)):
        raise Unreadable("none of the notebook's cells belongs to a lesson of this course", Defect.OTHER_COURSE)
    if len(fitting) > 1:
        numbers = " and ".join(pristine.lesson.number for pristine, _ in fitting)
        raise Unreadable(f"the notebook has no check cell, and fits lessons {numbers} equally well", Defect.ALTERED)
    return fitting[0]


def _cell_ids(data: bytes) -> set[str]:
    return {match[1].decode() for match in CELL_ID.finditer(data)}


def _has_heading(data: bytes, number: str, title: str) -> bool:
    """Return whether a file begins with a lesson's title or its number, which stays when the lesson is renamed."""
    return any(text.encode() in data[:TITLE_BYTES] for text in (title, f'"# {number} · '))


def _refusal(name: str, data: bytes, error: Unreadable, lessons: Sequence[Pristine]) -> Refusal:
    """Return the record of a refused file, with the lesson that a damaged notebook's title or exercise cells show."""
    ids = _cell_ids(data)
    fitting = [one for one in lessons if any(cell.id in ids for cell in one.answers.values())]
    if not fitting and not archives.is_archive(data):
        error = ungraded.refusal(ids) or error
    if not fitting and error.defect is not Defect.UNGRADED:  # The tour's titles resemble those of the lessons.
        fitting = [one for one in lessons if ids and _has_heading(data, one.lesson.number, one.lesson.title)]
    return Refusal(name, str(error), fitting[0].lesson.number if len(fitting) == 1 else "", error.defect)


def _likely_notebooks(names: Sequence[str], kind: str, has_project: bool) -> list[str]:
    """Return the archive members that are named like notebooks or archives.

    If there are none and no project file either, return the members that have no extension or end in .json or .txt.
    """
    named = [name for name in names if ".ipynb" in name.lower() or name.lower().endswith(archives.SUFFIXES)]
    if has_project or any(projects.lesson_of(name) for name in filter(answer_files.is_module, names)):
        return named
    found = named or [name for name in names if PurePosixPath(name).suffix.lower() in ("", ".json", ".txt")]
    if not found:
        why = f"the {kind} contains no notebook{', only ' if names else ''}{', '.join(names[:3])[:200]}"
        raise Unreadable(why, Defect.NO_NOTEBOOK)
    return found
