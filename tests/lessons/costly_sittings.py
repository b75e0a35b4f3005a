"""Name the sittings that only the long tests run, because they start Java clusters or search many schedules."""

from __future__ import annotations

from collections.abc import Iterator

from labsupport.lessons import catalogue
from tests.lessons.test_sittings import sittings

COSTLY_SITTING = {"05": [1], "06": [3], "08": [3, 5], "09": [3], "10": [2], "13": [3]}


def cell_ids(lesson: str, numbers: list[int]) -> set[str]:
    return {cell["id"] for number in numbers for cell in sittings(lesson)[number - 1]}


def exercises_of_costly_sittings() -> Iterator[str]:
    for number, costly in COSTLY_SITTING.items():
        lesson = catalogue.lesson(number)
        ids = cell_ids(lesson.notebook, costly)
        yield from (one.id for one in lesson.exercises if f"check-{one.id.replace('.', '-')}" in ids)
