"""Find a learner's answers to an exercise, in the lesson's notebook and in Python files.

The grader's analysis selects the code of an answer. A test therefore agrees with the grader about which cells count,
and an unrelated cell that fails or never ends has no effect on it.
"""

from __future__ import annotations

import dataclasses
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from labsupport import locations, statements
from labsupport.checks import answer_files
from labsupport.checks.exercise import Exercise, Lesson
from labsupport.documents import starters
from labsupport.errors import LearnerError
from labsupport.node.verdict import Outcome
from labsupport.notebook.record import Entry
from labsupport.questions.question import Question, checked
from labsupport.submissions import notebooks, projects, renamed
from labsupport.submissions.assemble import Assembled, Pristine
from labsupport.submissions.attempts import Part
from labsupport.submissions.pack import learners_pristine

CELL_TIMEOUT_S = 300
# A further attempt may include every cell that the learner has added, such as a consumer that runs until it is stopped.
FURTHER_CELL_TIMEOUT_S = 30


@dataclasses.dataclass(frozen=True)
class Candidate:
    """One answer to an exercise.

    Attributes:
        call: The call of `check` or `check_file` that judges it.
        cells: The notebook's code that must run before the call.
        files: The files that the notebook writes, by relative path.
        may_be_untouched: Whether the verdict *not started* means that the learner has not worked on the exercise.
        cell_timeout_s: The time after which a cell is interrupted.
        history: The learner's earlier checks, with which the result is compared.
        renamed: The path of the answer's notebook, seen from the lesson's own, if it is another one.
        work: For a question, the IDs and the sources of the cells that its check runs.
    """

    call: str
    cells: Sequence[Part] = ()
    files: Mapping[str, str] = dataclasses.field(default_factory=dict)
    may_be_untouched: bool = False
    cell_timeout_s: int = CELL_TIMEOUT_S
    history: Sequence[Entry] = ()
    renamed: str = ""
    work: Sequence[tuple[str, str]] = ()


@dataclasses.dataclass
class Answers:
    """The answers to an exercise, of which the best counts, and the reasons why others may have been missed."""

    candidates: list[Candidate] = dataclasses.field(default_factory=list)
    problems: list[str] = dataclasses.field(default_factory=list)


def find(folder: Path, lesson: Lesson, exercise: Exercise) -> Answers:
    """Return the answers to an exercise in a folder of notebooks.

    Raises:
        LearnerError: The notebook is the only copy of an instructor's lesson, and has lost its check cells.
    """
    whole = learners_pristine(lesson)
    pristine = whole.only([exercise.id])
    names = starters.own_names(lesson, exercise)
    found = Answers()
    for path, source in _project_files(folder, lesson).items():
        mentions_answer = re.search(rf"\b(?:{'|'.join(names)})\b|import \*", source)
        if mentions_answer or not projects.is_project(lesson, path.name, source):
            is_untouched = not pristine.is_begun(exercise, source)
            found.candidates.append(_in_file(exercise, str(path), is_untouched))

    original = folder / f"{lesson.notebook}.ipynb"
    for notebook in renamed.notebooks_of(whole, folder).notebooks or [original]:
        saved = _saved_in(notebook, pristine, exercise, names)
        name = "" if notebook == original else os.path.relpath(notebook, original.parent)
        found.candidates += [dataclasses.replace(one, renamed=name) for one in saved.candidates]
        if not name or renamed.has_exercise(pristine.lesson, notebook):  # A scratch notebook has only some exercises.
            found.problems += saved.problems
    return found


def _saved_in(notebook: Path, pristine: Pristine, exercise: Exercise, names: Sequence[str]) -> Answers:
    found = Answers()
    try:
        cells = pristine.recognized(notebooks.read(notebook.read_bytes())[0])
    except (OSError, notebooks.Unreadable) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        found.problems.append(
            f"{notebook.name} cannot be read: {reason}.\n"
            f"Restore it under this name, or run `{locations.PROGRAM} update` to repair it or get a new one."
        )
        return found
    [answer] = pristine.assemble(cells)
    if answer.checked_file:
        found.candidates.append(_in_file(exercise, answer.checked_file, may_be_untouched=False))
    if answer.parts:
        found.candidates += _in_notebook(answer, exercise, {cell.id: cell.source for cell in pristine.cells})
    elif answer.outcome is not Outcome.NOT_STARTED or answer.review:
        found.problems.append(f"The answer cannot be checked: {answer.review or answer.missing}.")
    else:
        found.candidates += _in_invalid_cells(cells, exercise, names)
    return found


def is_started(folder: Path, lesson: Lesson) -> bool:
    """Return whether the learner has worked on an exercise of a lesson, without running any answer."""
    try:
        return any(
            not one.may_be_untouched for each in checked(lesson) for one in find(folder, lesson, each).candidates
        )
    except LearnerError:
        return True


def _in_file(exercise: Exercise, path: str, may_be_untouched: bool) -> Candidate:
    return Candidate(f"check_file({exercise.id!r}, {path!r})", may_be_untouched=may_be_untouched)


def _in_notebook(answer: Assembled, exercise: Exercise, given: Mapping[str, str]) -> list[Candidate]:
    if isinstance(exercise, Question):  # Its check runs the cells itself.
        setup = [Part("setup", "import labsupport.notebook.cells")]
        found = []
        for parts in (answer.parts, *(one.parts for one in answer.alternatives)):
            cells = [(name, source or given.get(name, "")) for name, source in parts]
            call = f"notebook.cells.check_cells({exercise.id!r}, {cells!r})"
            found.append(Candidate(call, setup, may_be_untouched=not answer.is_begun, work=cells))
        return found
    first = Candidate(exercise.call, answer.parts, answer.files, may_be_untouched=not answer.is_begun)
    further = dataclasses.replace(first, cell_timeout_s=FURTHER_CELL_TIMEOUT_S)
    return [first, *(dataclasses.replace(further, cells=one.parts, files=one.files) for one in answer.alternatives)]


def _in_invalid_cells(cells: Sequence[notebooks.Cell], exercise: Exercise, names: Sequence[str]) -> Iterator[Candidate]:
    """Yield each cell that tries to define the answer but has a syntax error, so that running it reports the error."""
    for cell in cells:
        if not statements.is_valid(cell.source) and projects.defined(cell.source).intersection(names):
            yield Candidate(exercise.call, [Part(cell.name or "without an ID", cell.source)])


def _project_files(folder: Path, lesson: Lesson) -> dict[Path, str]:
    """Return the source of each file that holds a project. A file with the project's exact name excludes others."""
    if not lesson.project_file:
        return {}
    places = [folder, folder.parent] if folder.name == "lessons" else [folder]
    package = lesson.project_file.removesuffix(".py")
    patterns = ("*.py", f"{package}/*.py")
    paths = [path for place in places for pattern in patterns for path in sorted(place.glob(pattern))]
    sources = {path: path.read_text("utf-8", "replace") for path in paths if path.is_file()}
    found = {}
    for path, source in sources.items():
        if projects.is_project(lesson, path.name, source) and not projects.is_test(path.name):
            found[path] = source
        elif path.name == lesson.project_file and source.strip() and not _is_imported(package, folder):
            found[path] = source  # The classes have the wrong names, which the check reports.
    return {path: source for path, source in found.items() if path.name == lesson.project_file} or found


def _is_imported(module: str, folder: Path) -> bool:
    """Return whether a notebook imports a module, as it does if a file with a project's name answers another lesson."""
    for path in folder.glob("*.ipynb"):
        try:
            cells, _ = notebooks.read(path.read_bytes())
        except (OSError, notebooks.Unreadable):
            continue
        if any(module in answer_files.imported_names(cell.source) for cell in cells):
            return True
    return False
