"""Read a lesson's objectives, prerequisites, time, systems and readings from its solved notebook.

The cell ``title`` has a list of objectives, and fields such as ``*Time:* an estimated 2 to 3 hours.``
Its metadata ``systems`` names the systems that the lesson starts.
Anything that a notebook does not state is left empty, so that a draft of a lesson can still be released.
"""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from labsupport.checks.exercise import Lesson
from labsupport.documents import conversion
from labsupport.lessons import catalogue

DURATION = re.compile(r"(\d+(?:\.\d+)?) to (\d+(?:\.\d+)?) (hours|minutes)")
LESSON_LINK = re.compile(r"\]\((\d\d)_\w+\.ipynb")


class Hours(NamedTuple):
    """The two ends of an estimated time."""

    low: float
    high: float


@dataclasses.dataclass(frozen=True)
class Outline:
    """What an instructor needs to know to schedule a lesson.

    Attributes:
        prerequisites: The numbers of the lessons that the field *Builds on* links to.
        tour: The notebooks of the tour that the same field links to.
        objectives, readings: Markdown lists, whose links are relative to the notebook.
    """

    lesson: Lesson
    prerequisites: tuple[str, ...]
    hours: Hours | None
    systems: str
    objectives: str
    readings: str
    tour: tuple[Lesson, ...] = ()


def read(lesson: Lesson) -> Outline:
    """Return the outline of a lesson."""
    cells = conversion.shared_cells(catalogue.solved_notebook(lesson))
    texts = {cell["id"]: conversion.learners_source(cell) for cell in cells if cell["cell_type"] == "markdown"}
    title = texts.get("title", "")
    systems = next((cell["metadata"].get("systems", "") for cell in cells if cell["id"] == "title"), "")
    return Outline(
        lesson=lesson,
        prerequisites=tuple(sorted(set(LESSON_LINK.findall(_field(title, "Builds on"))))),
        hours=_hours(_field(title, "Time")),
        systems=_field(title, "Systems started") or str(systems),
        objectives=_list_after("you will be able to:", title),
        readings=_list_after("## Further reading", "\n\n".join(texts.values())),
        tour=tuple(stop for stop in catalogue.TOUR if f"{stop.notebook}.ipynb" in _field(title, "Builds on")),
    )


def preparation(steps: Iterable[Iterable[Outline]]) -> Iterator[list[Lesson]]:
    """Yield, for each step of a route, the notebooks of the tour that its lessons are the first to build on."""
    taken: set[str] = set()
    for step in steps:
        needed = {stop.notebook for outline in step for stop in outline.tour} - taken
        taken |= needed
        yield [stop for stop in catalogue.TOUR if stop.notebook in needed]


def tour_links(stops: Iterable[Lesson], folder: str) -> str:
    """Return Markdown links to notebooks of the tour, for a page from which `folder` is the path of lessons/."""
    return " and ".join(f"[tour {catalogue.TOUR.index(stop) + 1}]({folder}/{stop.notebook}.ipynb)" for stop in stops)


def _field(title: str, name: str) -> str:
    """Return the first sentence after the label `name`, without its period."""
    found = re.search(rf"\*{name}:\* (.+?)\.(?:\s|$)", title)
    return found[1] if found else ""


def _hours(text: str) -> Hours | None:
    found = DURATION.search(text)
    if not found:
        return None
    units_per_hour = 60 if found[3] == "minutes" else 1
    return Hours(float(found[1]) / units_per_hour, float(found[2]) / units_per_hour)


def _list_after(heading: str, text: str) -> str:
    found = re.search(r"^- .+(?:\n.+)*", text.partition(heading)[2], re.MULTILINE)
    return found[0] if found else ""
