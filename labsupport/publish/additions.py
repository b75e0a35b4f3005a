"""Record a lesson's cells before and after it gains an exercise, so that the grader recognizes the earlier notebooks.

`versions` knows only the course's own releases. This record also covers the notebooks given out between them, and an
instructor's own lessons. It lies beside the lesson's lesson.py.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from labsupport import lessons as course
from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.lessons import catalogue, omissions
from labsupport.publish import versions

FILE_NAME = "editions.json"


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
