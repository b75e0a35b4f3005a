"""Read the notebooks in a download, choose the versions to grade, and explain why any file cannot be graded."""

from __future__ import annotations

import collections
import dataclasses
import hashlib
import math
import sys
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple, TypeVar

from labsupport.checks import answer_files
from labsupport.checks.exercise import Exercise
from labsupport.instructor.grading.execution.orders import Order, Runner
from labsupport.instructor.grading.intake import submissions
from labsupport.instructor.grading.intake.submissions import HandIn, Owner
from labsupport.instructor.grading.journal import Journal
from labsupport.lessons.catalogue import name_of
from labsupport.questions.question import Question, is_written
from labsupport.submissions import advice, backed_up, linking, projects, records
from labsupport.submissions.assemble import Assembled, Pristine
from labsupport.submissions.contents import MAX_VERSIONS, TOO_MANY_MODULES, FileContents, FileRequest, Refusal
from labsupport.submissions.file_names import printable
from labsupport.submissions.notebooks import Defect
from labsupport.submissions.reasons import about, joined
from labsupport.submissions.written import BLANK, WrittenAnswer

T = TypeVar("T")
BATCH_SIZE = 8  # A grading process is asked to read this many submitted files per request.
# An archive may contain thousands of files that cannot be graded, so at most this many are reported per submitted file.
MAX_REFUSALS = 3
MAX_GUESSED_FILES = 5  # If none of a learner's files is named like a notebook, this many of them are read.
CRASHED = "reading the file crashed two grading processes"


@dataclasses.dataclass(frozen=True)
class Notebook:
    """One submitted notebook, as `submissions.reader` has parsed it.

    Args:
        hand_in: The submitted file, which is the notebook or an archive that contains it.
        name: The notebook's file name.
        digest: The SHA-256 of its contents, and of the submitted modules that it uses.
        lesson: The number of its lesson.
        odd: Warnings about the file, one line each.
        exercises: For each exercise, the code that must run and the code that the learner wrote.
        not_graded: How many more versions the learner submitted than are graded.
        file_digest: The SHA-256 of the notebook alone. Earlier releases stored their verdicts under this digest.
        written_answers: Its answers to the lesson's questions in prose, each with the cells that the learner added.
    """

    hand_in: HandIn
    name: str
    digest: str
    lesson: str
    odd: Sequence[str]
    exercises: Sequence[Assembled]
    not_graded: int = 0
    file_digest: str = ""
    written_answers: tuple[WrittenAnswer, ...] = ()

    @property
    def owner(self) -> Owner:
        """The learner who submitted the notebook."""
        return self.hand_in.owner

    @property
    def begun(self) -> int:
        """The number of exercises that have an answer."""
        return sum(one.has_work for one in self.exercises)

    @property
    def has_added_cells(self) -> bool:
        """Whether a written question with points is blank, but the learner's other cells may answer it."""
        is_blank = any(one.missing == BLANK for one in self.exercises)
        return is_blank and any(one.added for one in self.written_answers)

    def written_answer(self, exercise: Exercise) -> WrittenAnswer | None:
        """Return the answer to an exercise if that is a written question, and otherwise None."""
        cell = exercise.cell if isinstance(exercise, Question) and is_written(exercise) else None
        return next((one for one in self.written_answers if one.cell == cell), None)


class Refused(NamedTuple):
    """A file that cannot be graded, with the reason and what to do about it.

    Attributes:
        lesson: The number of its lesson if its contents or its name show that, or else an empty string.
        digest: The SHA-256 of the submitted file, or an empty string if its bytes cannot be read.
    """

    hand_in: HandIn
    name: str
    why: str
    lesson: str = ""
    digest: str = ""
    defect: Defect | None = None

    @property
    def has_no_answer(self) -> bool:
        """Whether it is certain that the file answers nothing that was assigned."""
        return self.defect in (Defect.EMPTY, Defect.UNGRADED, Defect.OTHER_LESSON)

    @property
    def is_wrong_file(self) -> bool:
        """Whether the learner has attached something else, such as a PDF, as opposed to a damaged notebook."""
        is_other_format = self.defect is Defect.NOT_JSON and not self.lesson and not self.name.endswith(".ipynb")
        return self.has_no_answer or is_other_format or self.defect in (Defect.NO_NOTEBOOK, Defect.OTHER_COURSE)

    def __str__(self) -> str:
        return about(self.hand_in.owner.name, about(self.name, self.why))


def parse(
    found: Sequence[HandIn], files: Files, stops: Collection[str] = (), knows_backups: bool = True
) -> tuple[list[Notebook], list[Refused]]:
    """Read the submitted files. Return the notebooks and projects in them, and the files that cannot be graded.

    Args:
        stops: The numbers of the tour's notebooks that are assigned.
        knows_backups: Whether to leave out a learner's backups of the lessons that another file answers.
    """
    python_files = _python_files(found, files)
    project_files = {one for one, contents in python_files.items() if contents.notebooks or contents.refused}
    requests = {one: FileRequest(one.path, one.name, one.member) for one in _worth_reading(found, project_files)}
    contents = python_files | {one: inside.with_stops(stops) for one, inside in files.read(requests).items()}
    by_owner: dict[Owner, dict[HandIn, FileContents]] = {}
    for one in found:
        if not (one.lms and one.lms.is_receipt) or one in contents:
            by_owner.setdefault(one.owner, {})[one] = contents.get(one) or _unread(one)
    if knows_backups:
        by_owner = {owner: backed_up.without_spares(submitted) for owner, submitted in by_owner.items()}
        contents = {one: by_owner[one.owner][one] for one in contents}
    notebooks = [_notebook(work) for submitted in by_owner.values() for work in linking.link(submitted)]
    # Every course folder has the primer and the tour. Unassigned, they are reported once, in place of a lesson.
    settled = {(one.owner, one.hand_in.export) for one in notebooks}
    refused = []
    for one, inside in contents.items():
        reasons = [reason for reason in inside.refused if reason.defect is not Defect.UNGRADED]
        if inside.refused and not reasons and (one.owner, one.export) not in settled:
            settled.add((one.owner, one.export))
            reasons = [inside.refused[0]]
        refused += _refusals(one, inside, reasons)
    return notebooks, refused


def _unread(file: HandIn) -> FileContents:
    """Return the contents of a file that was not read. For a Python file, only the limit can be the reason."""
    path = _own_path(file)
    return FileContents(unread=(path,), omitted={"": TOO_MANY_MODULES} if answer_files.is_module(path) else {})


def _refusals(file: HandIn, contents: FileContents, reasons: Sequence[Refusal]) -> list[Refused]:
    # The limit comes first, because the learner's real notebook may be among those that were not read.
    reasons = sorted(reasons, key=lambda reason: reason.defect is not Defect.TOO_MANY_NOTEBOOKS)
    refused = [
        Refused(file, printable(name), joined([why, advice.for_refusal(name, defect)]), lesson, contents.digest, defect)
        for name, why, lesson, defect in reasons[:MAX_REFUSALS]
    ]
    if len(reasons) > MAX_REFUSALS:
        why = f"{len(reasons) - MAX_REFUSALS} more of its files cannot be graded"
        lessons = sorted({reason.lesson for reason in reasons[MAX_REFUSALS:]})
        refused += [Refused(file, file.name, why, lesson, contents.digest) for lesson in lessons]
    return refused


def _python_files(submitted: Sequence[HandIn], files: Files) -> dict[HandIn, FileContents]:
    """Read the Python files that the learners submitted, as projects or beside their notebooks."""
    by_owner: dict[Owner, list[HandIn]] = {}
    for one in submitted:
        if answer_files.is_module(_own_path(one)):
            by_owner.setdefault(one.owner, []).append(one)
    asked = {
        one: FileRequest(one.path, _own_path(one), one.member, as_module=True)
        for theirs in by_owner.values()
        for one in sorted(theirs, key=lambda one: projects.priority(one.member or one.path))[: answer_files.MAX_MODULES]
    }
    return files.read(asked)


def _own_path(file: HandIn) -> str:
    """Return the part of a file's path that the learner chose."""
    return printable("/".join(file.below)) or file.name


def _notebook(work: linking.Work[HandIn]) -> Notebook:
    parsed = work.parsed
    name = printable(parsed.name)
    return Notebook(
        work.hand_in,
        name,
        work.digest,
        parsed.lesson,
        parsed.warnings,
        parsed.exercises,
        file_digest=parsed.digest,
        written_answers=tuple(one.with_added(parsed.added_cells) for one in parsed.written_answers),
    )


class Files:
    """Reads submitted files in the pool of grading processes, and caches their contents in the journal.

    Args:
        lessons, course: Files are read again when a lesson or the fingerprint of the course changes.
        digests: The SHA-256 of each file by path. It is empty for a file that cannot be opened.
    """

    def __init__(
        self, pool: Runner, journal: Journal, lessons: Iterable[Pristine], course: str, digests: Mapping[str, str]
    ) -> None:
        cells = [(cell.id, cell.source) for one in lessons for cell in (*one.cells, *one.prose)]
        self._pool = pool
        self._journal = journal
        self._digests = digests
        self._version = hashlib.sha256(repr([course, cells, sys.version_info[:2]]).encode()).hexdigest()[:12]
        self._positions: dict[tuple[str, str], int] = {}

    def list_archives(self, paths: Sequence[str]) -> dict[str, Sequence[str]]:
        """Return the names of the files in each readable archive."""
        contents = self.read({path: FileRequest(path) for path in paths})
        listed: dict[str, Sequence[str]] = {path: one.members for path, one in contents.items() if one.members}
        for path, members in listed.items():
            self._positions |= {(path, member): position for position, member in enumerate(members)}
        return listed

    def read(self, requests: Mapping[T, FileRequest]) -> dict[T, FileContents]:
        """Return the reply to each request, in the order of the requests."""
        states = {request: self._state(request) for request in requests.values()}
        # Read archive members in their stored order, because going backward in a compressed tar file means
        # decompressing it from the start.
        readable = sorted(filter(states.get, states), key=self._position)
        stored = {request: self._journal.get(states[request], FileContents) for request in readable}
        for size in (BATCH_SIZE, 1):  # If a batch crashes its process, each of its files is retried alone.
            unread = [request for request in readable if stored[request] is None]
            batches = [tuple(unread[start : start + size]) for start in range(0, len(unread), size)]
            for batch, reply in self._pool.run({batch: Order(files=batch) for batch in batches}):
                for request, contents in zip(batch, reply.files if reply else (), strict=False):
                    stored[request] = contents
                    if not contents.is_provisional:
                        self._journal.put(states[request], contents)

        def contents_of(request: FileRequest) -> FileContents:
            if not states[request]:
                return FileContents.refusing(request, "the file is a link or cannot be opened", Defect.LINK)
            return stored[request] or FileContents.refusing(request, CRASHED, Defect.GRADER)

        return {key: contents_of(request) for key, request in requests.items()}

    def _state(self, request: FileRequest) -> str:
        """Return the key under which the journal caches a file's contents, or "" if the file cannot be opened.

        The key has the file's digest instead of its path, so a results folder can be moved.
        """
        digest = self._digests.get(request.path)
        return records.dumps([records.replace(request, path=digest), self._version]) if digest else ""

    def _position(self, request: FileRequest) -> tuple[str, int]:
        return request.path, self._positions.get((request.path, request.member), 0)


def assigned_lessons(notebooks: Iterable[Notebook]) -> set[tuple[str, str]]:
    """Infer which lessons the class was asked to submit. Return pairs of an LMS download and a lesson number.

    A lesson counts as assigned if more than half as many learners worked on it as on the most common lesson of the
    download. Any other notebook is a stray, such as last week's notebook attached by mistake. The tour is one lesson
    here, because few learners may reach its last stops.
    """
    authors: dict[tuple[str, str], set[Owner]] = collections.defaultdict(set)
    untouched: dict[tuple[str, str], set[Owner]] = collections.defaultdict(set)
    notebooks = list(notebooks)
    # A project file that serves as a module of another lesson's answer does not show that its own lesson was assigned.
    users: dict[tuple[Owner, str], set[str]] = collections.defaultdict(set)
    for one in notebooks:
        for text in {text for answer in one.exercises for text in answer.files.values()}:
            users[one.owner, text].add(one.lesson)
    for one in notebooks:
        if any(users.get((one.owner, answer.code), set()) - {one.lesson} for answer in one.exercises if answer.code):
            continue
        (authors if one.begun else untouched)[one.hand_in.export, name_of(one.lesson)].add(one.owner)
    with_answers = {export for export, _ in authors}
    authors |= {key: owners for key, owners in untouched.items() if key[0] not in with_answers}
    most: collections.Counter[str] = collections.Counter()
    for (export, _), owners in authors.items():
        most[export] = max(most[export], len(owners))
    usual = {key for key, owners in authors.items() if 2 * len(owners) > most[key[0]]}
    return {(one.hand_in.export, one.lesson) for one in notebooks if (one.hand_in.export, name_of(one.lesson)) in usual}


def candidates(
    notebooks: Sequence[Notebook], asked: Collection[str], refused: list[Refused]
) -> dict[tuple[Owner, str], list[Notebook]]:
    """Return the notebooks to grade, by learner and lesson. If there are several versions, the best one will count.

    Some learners submit the whole course. An untouched notebook of a lesson that was not assigned is therefore left
    out, unless the learner has submitted nothing else.

    Args:
        asked: The numbers of the lessons to grade. If it is empty, all lessons are graded.
        refused: Receives a notebook of each learner who has submitted only other lessons.
    """
    assigned = {lesson for _, lesson in assigned_lessons(notebooks)}
    submitted: dict[Owner, dict[str, list[Notebook]]] = {}
    for one in notebooks:
        submitted.setdefault(one.owner, {}).setdefault(one.lesson, []).append(one)
    found = {}
    for owner, lessons in sorted(submitted.items()):
        begun = {lesson for lesson, versions in lessons.items() if any(one.begun for one in versions)}
        graded = lessons.keys() & asked if asked else (lessons.keys() & assigned | begun) or set(lessons)
        if not graded:
            one = next(iter(lessons.values()))[0]
            why = f"the notebook belongs to lesson {one.lesson}, which is not being graded in this run"
            refused.append(Refused(one.hand_in, one.name, why, defect=Defect.OTHER_LESSON))
        for lesson in sorted(graded):
            distinct: dict[str, Notebook] = {}
            for one in sorted(lessons[lesson], key=_precedence):
                is_in_test_cell = any(answer.in_test_cell for answer in one.exercises)
                if one.begun or one.has_added_cells or is_in_test_cell or not distinct:
                    distinct.setdefault(one.digest, one)
            not_graded = max(0, len(distinct) - MAX_VERSIONS)
            versions = list(distinct.values())[:MAX_VERSIONS]
            found[owner, lesson] = [records.replace(one, not_graded=not_graded) for one in versions]
    return found


def _precedence(one: Notebook) -> tuple[object, ...]:
    """Return a key that sorts the most complete versions first, and of equal ones the earliest."""
    time = one.hand_in.time.timestamp() if one.hand_in.time else math.inf
    return -one.begun, not any(answer.review for answer in one.exercises), time, one.hand_in.late, one.name


def _worth_reading(files: Sequence[HandIn], project_files: Collection[HandIn]) -> list[HandIn]:
    """Return the files to read: each learner's notebooks and archives.

    If a learner has none and no project file either, a few of their other files are returned, so that the report can
    explain why those files cannot be graded.
    """
    by_submission: dict[tuple[Owner, str], list[HandIn]] = {}
    for one in files:
        by_submission.setdefault((one.owner, one.export), []).append(one)
    found = []
    for submission in by_submission.values():
        uploaded = [one for one in submission if not (one.lms and one.lms.is_receipt)] or submission
        named = [one for one in uploaded if submissions.may_hold_notebooks(one.name)]
        has_project = any(one in project_files for one in uploaded)
        found += named if named or has_project else uploaded[:MAX_GUESSED_FILES]
    return found
