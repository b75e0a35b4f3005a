"""Name the sittings that only the long tests run, because they start Java clusters or search many schedules."""

from __future__ import annotations

import itertools
import json
import re
from collections.abc import Iterator

from labsupport.lessons import catalogue

COSTLY_SITTING = {"05": 1, "06": 3, "08": 3, "09": 3, "10": 2, "13": 3}


def outside_sitting(cells: list, omitted: int | None) -> list:
    """Return the cells of all other sittings."""
    markers_so_far = itertools.accumulate(bool(re.fullmatch(r"sitting-\d+", cell["id"])) for cell in cells)
    return [cell for cell, markers in zip(cells, markers_so_far, strict=True) if markers + 1 != omitted]


def exercises_of_costly_sittings() -> Iterator[str]:
    for number, sitting in COSTLY_SITTING.items():
        lesson = catalogue.lesson(number)
        cells = json.loads((catalogue.SOLUTIONS / f"{lesson.notebook}.ipynb").read_bytes())["cells"]
        others = {cell["id"] for cell in outside_sitting(cells, sitting)}
        yield from (one.id for one in lesson.exercises if f"check-{one.id.replace('.', '-')}" not in others)
