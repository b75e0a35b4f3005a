"""Find the exercises that an edited solved notebook still has, and refuse an edit that would break the lesson."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from labsupport import locations, statements
from labsupport.checks.exercise import Exercise, Lesson
from labsupport.documents import conventions, conversion
from labsupport.documents.conversion import Cell, describe, tags_of
from labsupport.documents.versions import source_of
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.lessons.omissions import Omissions


def omissions_of(solutions: Path) -> Omissions:
    """Return the lessons and exercises that were deleted from the course's folder of solved notebooks.

    Raises:
        LearnerError: An exercise is incomplete or was copied, or the rest of its lesson needs a deleted one.
    """
    if not solutions.is_dir():
        return Omissions()
    lessons = {lesson.notebook: lesson for lesson in catalogue.complete_lessons()}
    deleted: set[str] = set()
    tour = {lesson.notebook: lesson for lesson in catalogue.TOUR}
    for file_name, path in locations.notebooks_in(solutions).items():
        name = file_name.removesuffix(".ipynb")
        cells = conversion.shared_cells(path)
        if name in lessons:
            deleted |= deleted_exercises(lessons[name], cells, path)
        elif name in tour:
            if not _complete_exercises(tour[name], cells, path):
                raise LearnerError(f"{path} has lost its task.", do="restore it, and leave it out of term.toml")
        elif name != catalogue.PRIMER.notebook and any("check" in tags_of(cell) for cell in cells):
            raise LearnerError(
                f"{path} has exercises, but no lesson has that name.",
                cause="it is a renamed lesson, or a copy of one",
                do="give it the lesson's name again, or move it out of solutions/",
            )
    absent = {lesson.number for lesson in lessons.values() if not catalogue.solved_notebook(lesson).exists()}
    if (first := catalogue.lessons()[0]).number in absent:
        raise LearnerError(f"{catalogue.solved_notebook(first)} is missing.", do="restore it, because `lab` opens it")
    return Omissions(frozenset(absent), frozenset(deleted))


def deleted_exercises(lesson: Lesson, cells: Sequence[Cell], path: Path) -> set[str]:
    """Return the IDs of the exercises that the `cells` of the solved notebook `path` lack. See `omissions_of`."""
    present = _complete_exercises(lesson, cells, path)
    deleted = [one for one in lesson.exercises if one not in present]
    if deleted and not present:
        raise LearnerError(
            f"{path} has no exercise left, and the grader recognizes a lesson by its exercises.",
            do="restore one; to teach the lesson without marks, leave it out of term.toml",
        )
    for exercise in deleted:
        later = [one.id for one in lesson.exercises[lesson.exercises.index(exercise) :] if one in present]
        if lesson.project_file and later:
            raise LearnerError(
                f"Milestone {exercise.id} was deleted from {path}, but {later[0]} builds on it.",
                do="delete the later milestones too, or restore it and leave it out of term.toml",
            )
        for cell in cells:
            if conversion.states(cell, exercise.id):
                raise LearnerError(
                    f"Exercise {exercise.id} was deleted from {path}, but {describe(cell)} still states it.",
                    do="delete the statement too, or restore the exercise; the other exercises keep their numbers",
                )
    return {one.id for one in deleted}


def _complete_exercises(lesson: Lesson, cells: Sequence[Cell], path: Path) -> list[Exercise]:
    """Return the exercises whose check cell follows their exercise cell, and refuse any other tagged cell."""

    def refusal(cell: Cell, problem: str, do: str) -> LearnerError:
        return LearnerError(f"In {path}, {describe(cell)} {problem}.", do=do)

    calls = {exercise.call: exercise for exercise in lesson.exercises}
    found: list[Exercise] = []
    unchecked: list[Cell] = []
    for cell in cells:
        tags = tags_of(cell)
        if tags & {"exercise", "check"} and cell["cell_type"] != "code":
            raise refusal(cell, "is part of an exercise, but is not code", "make it a code cell, or remove its tags")
        if "exercise" in tags:
            if catalogue.BEGIN not in source_of(cell):
                do = f"put the solution between the lines {catalogue.BEGIN} and {catalogue.END}"
                raise refusal(cell, "is an exercise cell that does not mark its solution", do)
            unchecked.append(cell)
        elif "check" in tags:
            exercise = calls.get(source_of(cell).strip())
            if exercise is None or exercise in found:
                do = f"if it is a copy, remove its tag `check`; otherwise write only one of {', '.join(calls)}"
                if "check(" not in source_of(cell):
                    raise refusal(cell, "is a test cell, which this lesson cannot grade", conventions.AS_A_QUESTION)
                raise refusal(cell, "is a changed or repeated check cell", do)
            named = set(filter(statements.EXERCISE_ID.fullmatch, tags_of(unchecked[-1]))) if unchecked else set()
            if unchecked and (exercise.id in named or not named):
                unchecked.pop()
            elif not (lesson.project_file and found):  # The milestones of a project share their exercise cell.
                do = "restore the exercise cell above it, or delete the check cell too"
                raise refusal(cell, f"checks exercise {exercise.id}, but does not follow its exercise cell", do)
            found.append(exercise)
    if unchecked:
        do = "restore the check cell below it, or delete the whole exercise; if you copied it, remove the copy's tags"
        raise refusal(unchecked[0], "is an exercise cell without a check cell of its own", do)
    return found


def require_definitions(earlier: Sequence[Cell], cells: Sequence[Cell], path: Path) -> None:
    """Raise `LearnerError` if one of a solved notebook's `cells` needs a cell that only its `earlier` version has."""
    ids = {cell["id"] for cell in cells}
    lost: dict[str, dict[str, Cell]] = {}  # This has the names that deleted cells defined, by the IDs of later cells.
    for sitting in _sittings(earlier):
        names: dict[str, Cell] = {}
        for cell in sitting:
            lost[cell["id"]] = names
            if cell["id"] not in ids:
                names = dict.fromkeys(statements.bound(source_of(cell)), cell) | names
    if not any(lost.values()):
        return
    problems = []
    for cell, undefined in _undefined_names(cells):
        if name := min(undefined.intersection(lost.get(cell["id"], ())), default=""):
            problems.append(f"  {describe(cell)} uses `{name}` from the cell {lost[cell['id']][name]['id']}")
    if problems:
        raise LearnerError(
            "\n".join([f"{path} needs cells that were deleted or tagged `instructor-only`:", *problems]),
            do="delete these cells too, or restore the definitions; to only stop marking an exercise, keep its cells "
            "and leave it out of term.toml",
        )


def _undefined_names(cells: Sequence[Cell]) -> Iterator[tuple[Cell, set[str]]]:
    """Yield each code cell with the names that it uses, and that its sitting does not define in time."""
    for sitting in _sittings(cells):
        found = [(cell, statements.statements(source_of(cell))) for cell in sitting]
        if any(statement.binds_anything for _, own in found for statement in own):
            continue
        anywhere = {name for _, own in found for statement in own for name in statement.binds}
        above: set[str] = set()
        for cell, own in found:
            undefined: set[str] = set()
            for statement in own:
                above |= statement.binds
                undefined |= (statement.uses_now - above) | (statement.uses_later - anywhere)
            # The analysis also counts `Ping` as used by a handler `on_ping`, which runs without that name.
            yield cell, undefined.intersection(re.findall(r"\w+", source_of(cell))) - statements.BUILTIN


def _sittings(cells: Sequence[Cell]) -> list[list[Cell]]:
    """Return the code cells of each sitting. A learner may start any of them in a fresh kernel."""
    sittings: list[list[Cell]] = [[]]
    for cell in cells:
        if "sitting" in tags_of(cell):
            sittings.append([])
        if cell["cell_type"] == "code":
            sittings[-1].append(cell)
    return sittings


def mentions(exercise_id: str, cells: Sequence[Cell]) -> list[Cell]:
    """Return the cells that name an exercise in their text or in their ID."""
    in_text = re.compile(rf"(?<![\d.]){re.escape(exercise_id)}(?!\.?\d)")
    in_id = f"-{exercise_id.replace('.', '-')}-"
    return [cell for cell in cells if in_text.search(source_of(cell)) or in_id in f"{cell['id']}-"]
