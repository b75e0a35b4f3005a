"""Find the released reference solutions whose code differs from that of every newer version."""

from __future__ import annotations

import ast
import json
import pathlib
from collections.abc import Iterator

from labsupport.lessons import catalogue
from tests.releases.stored import FOLDER, files_of

# test_6e69fdb.py grades the first release whole.
NEWEST_FIRST = (
    "e7fed467",
    "199ea30b",
    "b34085e9",
    "e0ac5953",
    "6d70f25b",
    "26eb0237",
    "57ba8c3f",
    "308d9e2d",
    "090d672",
    "aa70063",
    "998f4f2",
)


def distinct_answers() -> Iterator[tuple[str, str]]:
    """Yield the exercise and the release of each such solution. Other tests judge the current ones."""
    seen = set(_answers(catalogue.SOLUTIONS, _exercises(NEWEST_FIRST[0])))
    for release in NEWEST_FIRST:
        answers = set(_answers(files_of(release), _exercises(release)))
        yield from sorted((exercise, release) for exercise, _ in answers - seen)
        seen |= answers


def _exercises(release: str) -> list[str]:
    return list(json.loads((FOLDER / release / "points.json").read_text("utf-8")))


def _answers(folder: pathlib.Path, exercises: list[str]) -> Iterator[tuple[str, str]]:
    for path in folder.glob("[0-9]*.ipynb"):
        code = {
            cell["id"]: ast.dump(ast.parse("".join(cell["source"])))
            for cell in json.loads(path.read_bytes())["cells"]
            if "exercise" in cell["metadata"].get("tags", ())
        }
        for exercise in exercises:
            if exercise[:2] == path.name[:2]:
                # A project's later milestones have no cell of their own.
                yield exercise, code.get(f"x-{exercise.replace('.', '-')}") or "".join(code.values())
