"""Record a lesson's cells before and after it gains an exercise, so that the grader recognizes the earlier notebooks.

`versions` knows only the course's own releases. This record also covers the notebooks given out between them, and an
instructor's own lessons. It lies beside the lesson's lesson.py. For a lesson with a written question, it also has every
wording of each cell, so that the grader does not take the instructor's correction for a learner's edit.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from labsupport import lessons as course
from labsupport.documents import conversion, directions, versions
from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.lessons import catalogue, omissions

FILE_NAME = "editions.json"
WORDINGS = "wordings"  # The versions under this key have each cell's `wording` as its digest.


def editions_of(notebook: str) -> list[versions.Cells]:
    """Return the cells of each recorded version of the notebook with this name, such as "04_nats"."""
    name = f"lessons/{notebook}.ipynb"
    return [cells for known in (versions.released(), _stored(notebook)) for cells in known.get(name, {}).values()]


def record(changes: Mapping[Path, str | None]) -> list[Path]:
    """Record both versions of each notebook that is about to gain an exercise, and return the files written.

    Args:
        changes: Maps each generated file to its new text.
    """
    written = []
    for lesson in catalogue.lessons():
        name = f"lessons/{lesson.notebook}.ipynb"
        path = catalogue.notebook_folder(lesson) / f"{lesson.notebook}.ipynb"
        if not (text := changes.get(path)):
            continue
        known = _stored(lesson.notebook)
        try:
            versions.add(known, {name: path.read_bytes()})
        except (OSError, ValueError, KeyError, TypeError):
            continue  # The lesson is new, or its notebook is damaged.
        if _has_new_check(text, [*editions_of(lesson.notebook), *known[name].values()]):
            versions.add(known, {name: text.encode()})
            written.append(_path(lesson.notebook))
            write_atomically(written[-1], versions.dumps(known))
    return written


def wording(source: str, is_markdown: bool) -> str:
    """Return a digest of a cell's text without what an editor or an edition may change: its spacing and its directions.

    The result is empty if no text remains.
    """
    text = directions.in_any_edition(directions.OPTIONAL_DEPTH.sub("", source)) if is_markdown else source
    words = " ".join(text.split())
    return words and versions.digest(words.encode("utf-8", "replace"))


def wordings_of(notebook: str) -> set[tuple[str, str]]:
    """Return the ID and the `wording` of each cell in each released version of the notebook with this name."""
    return {pair for cells in _stored(notebook).get(WORDINGS, {}).values() for pair in cells.items()}


def record_wordings(changes: Mapping[Path, str | None], generated: Mapping[str, str]) -> None:
    """Record the wordings of each notebook with a written question that is about to be written.

    Args:
        generated: The previous text of each notebook, by its name. The file itself may have a rehearsal's answers.
    """
    for lesson in catalogue.lessons():
        name = f"{lesson.notebook}.ipynb"
        text = changes.get(catalogue.notebook_folder(lesson) / name)
        cells = conversion.cells_of(text) if text else []
        if not any(conversion.WRITTEN_ANSWER in conversion.tags_of(one) for one in cells):
            continue
        known = _stored(lesson.notebook)
        for version in filter(None, [generated.get(name), text]):
            known.setdefault(WORDINGS, {})[versions.digest(version.encode())] = _wordings_in(version)
        write_atomically(_path(lesson.notebook), versions.dumps(known))


def _wordings_in(text: str) -> versions.Cells:
    return {one["id"]: wording(one["source"], one["cell_type"] == "markdown") for one in conversion.cells_of(text)}


def _has_new_check(text: str, earlier: list[versions.Cells]) -> bool:
    """Return whether a notebook has a check cell that none of its earlier versions had, or that was deleted."""
    checks = {cell["id"] for cell in json.loads(text)["cells"] if "check" in cell["metadata"].get("tags", [])}
    deleted = {f"check-{one.replace('.', '-')}" for one in omissions.current().deleted}
    return bool(checks.difference(*earlier) or checks & deleted)


def _path(notebook: str) -> Path:
    folders = [Path(folder, f"l{notebook}") for folder in course.__path__]
    return next(filter(Path.is_dir, folders), folders[0]) / FILE_NAME


def _stored(notebook: str) -> versions.Versions:
    path = _path(notebook)
    try:
        return json.loads(path.read_bytes()) if path.exists() else {}
    except ValueError:
        raise LearnerError(f"{path} is damaged.", do="restore it from a backup or from Git") from None
