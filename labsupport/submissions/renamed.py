"""Find the notebooks in a learner's folder that stand for a lesson, although the learner may have copied or moved them.

They are the lesson's own notebook, and each copy whose answers are not all in that notebook or in a newer copy.
`pack` and the tests of a learner's answers both follow this rule, so that a learner submits what was tested.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.checks import answer_files
from labsupport.checks.exercise import Lesson
from labsupport.lessons import catalogue
from labsupport.questions.question import SETUP_CELL, call_in, is_written
from labsupport.submissions import archives, backed_up, notebooks, ungraded
from labsupport.submissions.added_cells import added_or_edited
from labsupport.submissions.assemble import Pristine
from labsupport.submissions.attempts import Attempt
from labsupport.submissions.contents import MAX_VERSIONS
from labsupport.submissions.reader import CELL_ID
from labsupport.submissions.written import prose_cells, written_answers

NO_WORK = {*archives.SKIPPED, catalogue.CHECKS_FOLDER, "node_modules"}
NOT_SEARCHED = {*NO_WORK, *answer_files.COURSE_FOLDERS, "build"}
MAX_DEPTH = 4  # A learner's files are searched in this many levels of subfolders.
TOO_OLD = f"the grader reads only {MAX_VERSIONS} versions of a lesson, and it is older than the others"
DAMAGED = "it cannot be read"


class Selection(NamedTuple):
    """The notebooks that stand for a lesson, its own first, and why any other copy with answers is left out.

    Attributes:
        spare: The remaining copies, in which no further answer was found.
    """

    notebooks: list[Path]
    left_out: dict[Path, str]
    spare: list[Path]


def notebooks_of(pristine: Pristine, folder: Path, elsewhere: Collection[Path] = ()) -> Selection:
    """Return the existing notebooks that stand for a lesson.

    Args:
        elsewhere: Further notebooks, which are only reported, because they may be other people's.
    """
    original = folder / f"{pristine.lesson.notebook}.ipynb"
    chosen = [original] if original.is_file() else []
    newest_first = sorted(copies(pristine.lesson, folder), key=lambda path: -path.stat().st_mtime)
    outside = [path for path in elsewhere if folder not in path.parents and path not in newest_first]
    outside = [path for path in outside if has_exercise(pristine.lesson, path)]
    if not newest_first and not outside:
        return Selection(chosen, {}, [])
    known = [_answers(pristine, path) or set() for path in chosen]
    left_out = {}
    for path in newest_first:
        answers = _answers(pristine, path)
        if answers is None:
            # `update` advises renaming a damaged notebook to get a new one, so such a copy must not stop `pack`.
            left_out[path] = DAMAGED
        elif not answers or any(answers <= others for others in known):
            continue
        elif len(chosen) == MAX_VERSIONS:
            left_out[path] = TOO_OLD
        else:
            chosen.append(path)
            known.append(answers)
    if not chosen:  # The caller then reports that the renamed notebook is blank or damaged.
        chosen = [*left_out] or newest_first[:1]
    for path in outside:
        if (answers := _answers(pristine, path)) and not any(answers <= others for others in known):
            left_out[path] = f"it is not in {folder.name}/; if its answers are yours, move it there"
    spare = [path for path in (*newest_first, *outside) if path not in chosen and path not in left_out]
    return Selection(chosen, left_out, spare)


def copies(lesson: Lesson, folder: Path) -> Iterator[Path]:
    """Yield the learner's own notebooks that have one of a lesson's exercises, in or below the folder of notebooks."""
    given = {folder / f"{one.notebook}.ipynb" for one in (lesson, *catalogue.assignable(), *catalogue.UNGRADED)}
    paths = [path for path in own_files(folder, NO_WORK) if path.suffix == ".ipynb"]
    if folder.name == "lessons":  # JupyterLab's "Save As" puts a name without a folder there.
        paths += folder.parent.glob("[!.]*.ipynb")
    for path in sorted(set(paths) - given):
        if has_exercise(lesson, path):
            yield path


def own_files(folder: Path, skipped: Collection[str] = NOT_SEARCHED) -> Iterator[Path]:
    """Yield the files in and below a folder, without hidden ones, the course's backups and `skipped` subfolders."""
    for here, subfolders, names in os.walk(folder):
        subfolders[:] = [name for name in subfolders if name not in skipped and not name.startswith(".")]
        subfolders[:] = [name for name in subfolders if not backed_up.is_backup(Path(here).name, name, "")]
        if "pyvenv.cfg" in names or len(Path(here).relative_to(folder).parts) == MAX_DEPTH:
            subfolders.clear()
        yield from (Path(here, name) for name in names if not name.startswith("."))


def has_exercise(lesson: Lesson, path: Path) -> bool:
    """Return whether a notebook has the answer cell or the check cell of one of a lesson's exercises."""
    try:
        data = path.read_bytes()
        cells, _ = notebooks.read(data)
    except OSError:
        return False
    except notebooks.Unreadable:
        return ungraded.has_task(lesson, {found.decode() for found in CELL_ID.findall(data)})
    names = {cell.name for cell in cells}
    is_quiz = SETUP_CELL.format(number=lesson.number) in names  # All its answers may be written ones.
    return is_quiz or ungraded.has_task(lesson, names, {call_in(cell.source) for cell in cells})


def _modules_beside(notebook: Path, sources: Sequence[str]) -> list[str]:
    """Return the modules that an answer imports from its notebook's folder, where a copy may have other versions."""
    paths = [notebook.with_name(f"{name}.py") for name in sorted(answer_files.imported_names("\n".join(sources)))]
    return [path.read_text("utf-8", "replace") for path in paths if os.path.isfile(path) and os.access(path, os.R_OK)]


def _answers(pristine: Pristine, path: Path) -> set[tuple[str, ...]] | None:
    """Return everything in a notebook that can earn points, or None if the notebook cannot be read."""
    try:
        document = notebooks.parse(path.read_bytes())
    except (OSError, notebooks.Unreadable):
        return None
    found: set[tuple[str, ...]] = set()
    for answer in pristine.assemble(pristine.recognized(document.cells)):
        if answer.has_work:
            for attempt in (Attempt(answer.parts, answer.files, answer.code), *answer.alternatives):
                sources = [*(part.source for part in attempt.parts), *attempt.files.values()]
                found.add((answer.exercise, *sources, *_modules_beside(path, sources)))
    found |= {
        (one.cell, one.text) for one in written_answers(pristine.prose, prose_cells(pristine, document)) if one.text
    }
    if any(map(is_written, pristine.lesson.exercises)):  # Any added or edited cell can be part of such an answer.
        found |= {(cell.source,) for cell, _ in added_or_edited(pristine, document.in_order, code=())}
    return found
