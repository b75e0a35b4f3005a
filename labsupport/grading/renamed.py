"""Find the notebooks in a learner's folder that stand for a lesson, although the learner may have renamed them.

If a lesson's notebook is missing or has no answer, the notebooks beside it that have one of its exercises count too.
`pack` and the tests of a learner's answers both follow this rule, so that a learner submits what was tested.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from labsupport.checks.exercise import Lesson
from labsupport.grading.assembly import notebooks
from labsupport.grading.assembly.assemble import Pristine
from labsupport.grading.intake import ungraded
from labsupport.grading.intake.reader import CELL_ID
from labsupport.lessons import catalogue
from labsupport.questions.question import call_in


def notebooks_of(pristine: Pristine, folder: Path) -> list[Path]:
    """Return the existing notebooks that stand for a lesson. The one with the lesson's own name comes first."""
    original = folder / f"{pristine.lesson.notebook}.ipynb"
    others = list(copies(pristine.lesson, folder))
    if not original.is_file():
        return [path for path in others if _may_have_answer(pristine, path)] or others
    if not others or _may_have_answer(pristine, original):
        return [original]
    # `update` advises renaming a damaged notebook to get a new one, so such a copy must not stop `pack`.
    return [original, *(path for path in others if _may_have_answer(pristine, path, if_unreadable=False))]


def copies(lesson: Lesson, folder: Path) -> Iterator[Path]:
    """Yield the learner's own notebooks, beside the place of a lesson's notebook, that have one of its exercises."""
    given = {folder / f"{one.notebook}.ipynb" for one in (lesson, *catalogue.assignable(), *catalogue.UNGRADED)}
    for path in sorted((folder / lesson.notebook).parent.glob("*.ipynb")):
        if path not in given and not path.name.startswith(".") and has_exercise(lesson, path):
            yield path


def has_exercise(lesson: Lesson, path: Path) -> bool:
    """Return whether a notebook has the answer cell or the check cell of one of a lesson's exercises."""
    try:
        data = path.read_bytes()
        cells, _ = notebooks.read(data)
    except OSError:
        return False
    except notebooks.Unreadable:
        return ungraded.has_task(lesson, {found.decode() for found in CELL_ID.findall(data)})
    return ungraded.has_task(lesson, {cell.name for cell in cells}, {call_in(cell.source) for cell in cells})


def _may_have_answer(pristine: Pristine, path: Path, if_unreadable: bool = True) -> bool:
    """Return whether a notebook has an answer. By default, an unreadable one counts, so that it is reported."""
    try:
        cells, _ = notebooks.read(path.read_bytes())
    except (OSError, notebooks.Unreadable):
        return if_unreadable
    return any(answer.has_work for answer in pristine.assemble(pristine.recognized(cells)))
