"""Tell an exercise's untouched starter code, of this release or an earlier one, from an answer that has been begun."""

from __future__ import annotations

import ast
import dataclasses
import functools
import json
from collections.abc import Iterable, Sequence

from labsupport import locations, statements
from labsupport.checks.exercise import Exercise, Lesson
from labsupport.documents import conversion, versions
from labsupport.lessons import catalogue
from labsupport.node.verdict import Cause, Outcome, Verdict

IN_WHEEL = "publish/starters.json"  # The browser edition's package has this file instead of the unedited notebooks.


def of_lesson(lesson: Lesson) -> dict[str, str]:
    """Map the ID of each exercise of a lesson to its starter code, if this copy of the course has the original."""
    if (packed := locations.PACKAGE / IN_WHEEL).is_file():
        return json.loads(packed.read_bytes()).get(lesson.number, {})
    notebook = conversion.unedited(lesson)
    cells = json.loads(notebook)["cells"] if notebook else []
    return {
        exercise.id: versions.source_of(cell)
        for exercise in lesson.exercises
        for cell in cells
        if {"exercise", exercise.id} <= set(cell["metadata"].get("tags", ()))
    }


def is_released(source: str) -> bool:
    """Return whether `source` is an exercise cell as a release gave it out."""
    return versions.cell_digest({"cell_type": "code", "source": source}) in _released_digests()


@functools.cache
def _released_digests() -> set[str]:
    notebooks = [cells for known in versions.released().values() for cells in known.values()]
    return {digest for cells in notebooks for name, digest in cells.items() if name.startswith("x-")}


def own_names(lesson: Lesson, exercise: Exercise) -> list[str]:
    """Return the names that an exercise takes, without those of a project's earlier and smaller milestones."""
    earlier = [one.takes for one in lesson.exercises if lesson.project_file and set(one.takes) < set(exercise.takes)]
    return [name for name in exercise.takes if not any(name in takes for takes in earlier)]


def is_untouched(source: str, starter: str, names: Sequence[str]) -> bool:
    """Return whether `source` defines `names` as the exercise cell did when the learner received it.

    The milestones of a project share that cell, so an edit of it does not start all of them. The starter code of an
    instructor's own lesson may be unknown, and can then be anything.
    """
    return not starter or is_released(source) or _definitions(source, names) == _definitions(starter, names) != []


def is_begun(exercise: Exercise, sources: Iterable[str]) -> bool:
    """Return whether the cells or files that define an answer differ from the exercise's starter code."""
    lesson = next((one for one in (*catalogue.complete_lessons(), *catalogue.TOUR) if exercise in one.exercises), None)
    if lesson is None:
        return False
    starter = of_lesson(lesson).get(exercise.id, "")
    names = [name for name in own_names(lesson, exercise) if name in statements.bound(starter)]
    sources = list(filter(None, sources))
    defining = [source for source in sources if _definitions(source, names)] or sources
    return not all(is_untouched(source, starter, names) for source in defining)


def as_begun(verdict: Verdict) -> Verdict:
    """Return the verdict on an edited answer. If its first test case has reached a stub, it is unfinished."""
    if verdict.outcome is not Outcome.NOT_STARTED:
        return verdict
    return dataclasses.replace(verdict, outcome=Outcome.FAIL, cause=Cause.UNFINISHED)


def _definitions(source: str, names: Sequence[str]) -> list[str]:
    """Return the definitions of `names`, and of the classes and functions that these use, in a comparable form."""
    source = "\n".join(line.rstrip() for line in source.split("\n"))  # IPython empties blank lines, also in strings.
    wanted = set(names)
    try:
        nodes = ast.parse(source).body
        while True:
            found = [node for node in nodes if getattr(node, "name", "") in wanted]
            used = {one.id for node in found for one in ast.walk(node) if isinstance(one, ast.Name)}
            if used <= wanted:
                return list(map(ast.dump, found))
            wanted |= used
    except statements.UNREADABLE:
        return []
