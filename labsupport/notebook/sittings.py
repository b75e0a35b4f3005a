"""Find the cell of a lesson that the learner must run to define a missing name, and describe where it is.

A sitting begins at the lesson's first code cell or at a cell tagged "sitting", and defines every name that it uses.
The lesson is read from its saved file, because a kernel receives only the cells that it runs.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from labsupport import statements

# JupyterLab and VS Code store the notebook's path in these variables.
PATH_VARIABLES = ("__vsc_ipynb_file__", "__session__")
TITLE = re.compile(r"^(?:#+ (.+)|\*\*(Sitting [^*]+))", re.MULTILINE)
FENCED_CODE = re.compile(r"^```.*?^```", re.MULTILINE | re.DOTALL)


@dataclasses.dataclass(frozen=True)
class Cell:
    """A code cell of a lesson.

    Attributes:
        heading: The nearest heading or sitting marker above it, or "".
        number: Its position among the code cells under that heading, counted from 1.
    """

    id: str
    source: str
    tags: frozenset[str]
    heading: str
    number: int

    def describe(self) -> str:
        """Return words by which a reader finds the cell."""
        position = "the first code cell" if self.number == 1 else f"code cell {self.number}"
        heading = f" under “{self.heading}”" if self.heading else ""
        return f"{position}{heading} (it begins with `{self.source.strip().splitlines()[0]}`)"

    def imports(self) -> set[str]:
        """Return the names that the cell imports."""
        return {name for each in statements.statements(self.source) if each.is_import for name in each.binds}


def notebook_paths(namespace: Mapping[str, object]) -> list[Path]:
    """Return the paths of the notebook that editors have stored among a kernel's variables."""
    return [Path(str(namespace[variable])) for variable in PATH_VARIABLES if variable in namespace]


def cells_to_run(name: str, source: str, cell_id: str, namespace: Mapping[str, object]) -> list[Cell]:
    """Return the cell from which to run the lesson so that `name` is defined.

    The list has one cell for each possible sitting if the learner's position is unknown. It is empty if the notebook is
    not a lesson, or if a skipped setup does not explain the missing name.

    Args:
        source, cell_id: The cell that failed. The ID is "" if the editor sent none.
        namespace: The kernel's variables.
    """
    starts = filter(None, (_start(cells, name, namespace) for cells in cells_above(source, cell_id, namespace)))
    return list({cell.describe(): cell for cell in starts}.values())


def cells_above(source: str, cell_id: str, namespace: Mapping[str, object]) -> list[Sequence[Cell]]:
    """Return the cells of its sitting above a failed cell, once for each position that the cell may have."""
    paths = notebook_paths(namespace)
    known = [path for path in paths if path.is_file()][:1]  # The path is outdated after the notebook was renamed.
    lessons = list(filter(None, map(read_lesson, known or sorted(Path().glob("*.ipynb")))))
    candidates = _cells_above(lessons, source, cell_id)
    if not candidates and known and lessons:  # The failed cell has not been saved yet.
        sittings = list(_sittings(lessons[0]))
        candidates = [cells for cells in sittings if _has_begun(cells, namespace)] or sittings
    return candidates


def read_lesson(path: Path) -> list[Cell]:
    """Return the code cells of a lesson, or none if the file is unreadable or another kind of notebook."""
    cells = []
    heading = ""
    number = 0
    try:
        notebook = _load(path)
        if "labsupport" not in notebook["metadata"]:
            return []
        for cell in notebook["cells"]:
            source = "".join(cell["source"])
            if cell["cell_type"] == "code":
                number += 1
                cells.append(
                    Cell(cell.get("id", ""), source, frozenset(cell["metadata"].get("tags", ())), heading, number)
                )
            elif cell["cell_type"] == "markdown" and (titles := TITLE.findall(FENCED_CODE.sub("", source))):
                heading = "".join(titles[-1]).strip()
                number = 0
    except (OSError, ValueError, LookupError, TypeError, AttributeError):
        return []
    return cells


def _load(path: Path) -> Any:
    """Return a notebook's JSON, even while Jupyter saves it, which happens whenever an edited cell runs."""
    # Jupyter rewrites the file in place, and keeps the previous content beside it until it has finished.
    for file in (path, path.with_name(f".~{path.name}")):
        with contextlib.suppress(OSError, ValueError):
            return json.loads(file.read_bytes())
    return json.loads(path.read_bytes())


def _sittings(cells: Sequence[Cell]) -> Iterator[Sequence[Cell]]:
    starts = [index for index, cell in enumerate(cells) if index == 0 or "sitting" in cell.tags]
    for start, end in zip(starts, [*starts[1:], len(cells)], strict=True):
        yield cells[start:end]


def _cells_above(lessons: Sequence[Sequence[Cell]], source: str, cell_id: str) -> list[Sequence[Cell]]:
    """Return the earlier cells of the same sitting, for each saved cell that matches the failed cell best."""
    exercises = _exercises(source)
    matches = []
    for sitting in (sitting for lesson in lessons for sitting in _sittings(lesson)):
        for index, cell in enumerate(sitting):
            has_id = bool(cell_id) and cell.id == cell_id
            has_source = cell.source.strip() == source.strip()
            has_exercise = any(f'"{exercise}"' in cell.source for exercise in exercises) and "check" in cell.tags
            matches.append(((has_id, has_source, has_exercise), sitting[:index]))
    best = max((score for score, _ in matches), default=())
    return [cells for score, cells in matches if score == best and any(score)]


def _exercises(source: str) -> set[str]:
    return {call.exercise for each in statements.statements(source) for call in each.course_calls}


def _has_begun(sitting: Sequence[Cell], namespace: Mapping[str, object]) -> bool:
    return sitting[0].imports() <= namespace.keys()


def _start(cells: Sequence[Cell], name: str, namespace: Mapping[str, object]) -> Cell | None:
    """Return the cell from which to run these cells of a sitting, or None if the missing name has another cause."""
    defining = [cell for cell in cells if name in statements.bound(cell.source)]
    if not defining:
        return None
    if not _has_begun(cells, namespace):
        return cells[0]
    # After the setup, a missing variable of an experiment or exercise is as likely to be a typing mistake.
    return next((cell for cell in defining if cell.tags & {"setup", "sitting"} or name in cell.imports()), None)
