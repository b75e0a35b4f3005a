"""Rewrite an edition's links and its README, so that they follow its route and lead only to lessons that it has."""

from __future__ import annotations

import itertools
import json
import re
import shlex
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from labsupport.checks.exercise import Exercise, Lesson
from labsupport.documents.directions import (
    END,
    HAND_IN,
    NEXT_CELL,
    NEXT_LINK,
    NEXT_SENTENCE,
    PREPARED,
    PREVIEWS,
)
from labsupport.documents.versions import source_of
from labsupport.instructor.edition import outlines
from labsupport.lessons import catalogue
from labsupport.lessons.route import Assignment, Visit
from labsupport.questions.question import ends_at

Cell = dict[str, Any]

SECTION_STARTS = ("#", "**Sitting ")
RESUME = "**Continue here for {exercises}.**"
RUN_ABOVE = " In a fresh kernel, first run the cells above, from the start of the sitting or lesson."
COURSE_SIZE = re.compile(r": a short tour, and then \d+ lessons with \d+ exercises")
README_ROUTE = """\
## Lessons

`lab` opens the first lesson, or the place where you stopped. Take the lessons in this order:

{table}

You check each exercise in its notebook. In a terminal, you can see where you are, check a whole lesson again,
and pack your work:

```
python3 -m labsupport progress                # lists the exercises that you have done, and the next one
python3 -m labsupport pytest lessons -k {first}    # checks your saved answers to lesson {first} with testbook
python3 -m labsupport pack {work:18} # writes the zip file to submit; name the assignment, or its lessons
```

{introductions}

"""
PRIMER = "[primer](lessons/primer.ipynb) explains threads, generators, callbacks and `asyncio`."
PREPARATORY_TOUR = (
    f"Each notebook of [the tour](lessons/{catalogue.TOUR[0].notebook}.ipynb) opens a subject in about half an hour, "
    f"and carries no points.\nThe optional {PRIMER}"
)
ASSIGNED_TOUR = f"In these commands, `tour` takes the place of a lesson's number. The optional\n{PRIMER}"


def without_links(markdown: str, lessons: Iterable[Lesson], reword: Callable[[str], str] = str) -> str:
    """Replace each link to one of these lessons with the link's text, as `reword` returns it."""
    for lesson in lessons:
        if lesson.notebook in markdown:
            link = rf"\[([^\[\]]+)\]\([./\w]*{re.escape(lesson.notebook)}\.ipynb[^)]*\)"
            markdown = re.sub(link, lambda found: reword(found[1]), markdown)
    return markdown


def notebook_without_links(data: bytes, lessons: Sequence[Lesson]) -> bytes:
    """Remove the links to these lessons from any notebook. A file that has none, or is no notebook, stays as it is."""
    has_changed = False
    try:
        notebook = json.loads(data)
        for cell in notebook["cells"]:
            text = without_links(source_of(cell), lessons, in_full_course)
            if cell["cell_type"] == "markdown" and text != source_of(cell):
                cell["source"] = text.splitlines(keepends=True)
                has_changed = True
        return (json.dumps(notebook, indent=1, ensure_ascii=False) + "\n").encode() if has_changed else data
    except (ValueError, KeyError, TypeError):
        return data


def in_full_course(text: str) -> str:
    """Return the words that replace a link's text, so that the reader does not search the edition for the lesson."""
    if re.fullmatch(r"[Ll]esson(?: |&nbsp;)\d+", text):
        return f"{text} of the full course"
    return f"{text} (full course)" if text[0].isdigit() else text


def markdown_cell(cell_id: str, source: str) -> Cell:
    """Return a new Markdown cell."""
    return {"cell_type": "markdown", "id": cell_id, "metadata": {}, "source": source}


def add_directions(cells: list[Cell], lesson: Lesson, route: Sequence[Visit], end: str = END) -> None:
    """Make a notebook's cells lead on wherever the route leaves it, and mark where the route returns."""
    if lesson.number == catalogue.TOUR[-1].number:
        hand_in = HAND_IN.format(work=catalogue.TOUR_NAME)
        _end_with(cells, f"**Next:** {_link(route[0], route[0].exercises, '../')}." if route else hand_in)
    ids = [one.id for one in lesson.exercises]
    for visit, following in itertools.zip_longest(route, route[1:]):
        if visit.lesson.number != lesson.number:
            continue
        onward = f"Next: {_link(following, following.exercises)}." if following else end
        last = visit.exercises[-1]
        if last == ids[-1]:
            is_whole = following and len(following.exercises) == len(following.lesson.exercises)
            if not (following and is_whole and _leads_to(cells, following.address)):
                _end_with(cells, onward)
            continue
        index = _end_of_section(cells, lesson.exercises[ids.index(last)])
        added = [markdown_cell(f"next-{last.replace('.', '-')}", f"**Stop here after exercise {last}.** {onward}")]
        below = next(one for one in route if ids[ids.index(last) + 1] in one.exercises)
        if below.resume_cell:
            text = RESUME.format(exercises=_named(below.exercises))
            has_setup = source_of(cells[index]).startswith("**Sitting ")
            added.append(markdown_cell(below.resume_cell, text if has_setup else text + RUN_ABOVE))
        cells[index:index] = added


def preparation(route: Sequence[Visit], term: Sequence[Assignment]) -> list[list[Lesson]]:
    """Return, for each visit, the unassigned notebooks of the tour that it is the first to build on."""
    needed = outlines.preparation([outlines.read(visit.lesson)] for visit in route)
    return [[stop for stop in stops if not any(one.exercises_in(stop) for one in term)] for stops in needed]


def lead_back(cells: Sequence[Cell], visit: Visit) -> None:
    """Make a notebook of the tour link to the lesson that it prepares, above its own link to the next notebook."""
    if cell := _closing_cell(cells):
        *above, last = source_of(cell).split("\n\n")
        cell["source"] = "\n\n".join([*above, PREPARED.format(link=_link(visit, visit.exercises, "../")), last])


def readme(text: str, route: Sequence[Visit], term: Sequence[Assignment]) -> str:
    """Return the README with the route in place of its sections on the tour and on all lessons."""
    steps = []
    for visit, unassigned in zip(route, preparation(route, term), strict=True):
        before = f"First {outlines.tour_links(unassigned, 'lessons')}, and then " if unassigned else ""
        names = {exercise: one.name for one in term for exercise in one.exercises_in(visit.lesson)}
        for name, ids in itertools.groupby(visit.exercises, names.get):
            steps.append((name or "none", before + _link(visit, list(ids), "lessons/")))
            before = ""
    introductions = PREPARATORY_TOUR
    for position, assignment in enumerate(term):
        if stops := [stop for stop in catalogue.TOUR if assignment.exercises_in(stop)]:
            link = f"[{catalogue.TOUR_TITLE}](lessons/{stops[0].notebook}.ipynb)"
            if len(stops) < len(catalogue.TOUR):
                link += f", {_named([stop.exercises[0].id for stop in stops])}"
            earlier = {one.name for one in term[:position]}
            row = max((row for row, (name, _) in enumerate(steps, 1) if name in earlier), default=0)
            steps.insert(row, (assignment.name, link))
            introductions = ASSIGNED_TOUR
    if term:
        labels = {one.name: one.label for one in term}
        rows = ["| Assignment | Lesson |", "|---|---|"]
        rows += [f"| {labels.get(name, name)} | {link} |" for name, link in steps]
    else:
        rows = [f"- {link}" for _, link in steps]
    first = route[0].lesson.number
    work = _first_assignment(route, term) or first
    section = README_ROUTE.format(table="\n".join(rows), first=first, work=work, introductions=introductions)
    opening, *sections = re.split(r"(?m)^(?=## )", text)
    kept = [one for one in sections if not one.startswith(("## Start with the tour\n", "## Lessons\n"))]
    edition = ", in an edition for your class" if term else ", in an edition with the lessons listed below"
    return "".join([COURSE_SIZE.sub(edition, opening), section, *kept])


def _first_assignment(route: Sequence[Visit], term: Sequence[Assignment]) -> str:
    """Return the arguments with which ``pack`` takes all of the first assignment on the route, or "" without one."""
    for assignment in term:
        lessons = [visit.lesson.number for visit in route if assignment.exercises_in(visit.lesson)]
        # `pack` would read such a name as that of one lesson.
        if lessons and (assignment.name.isdecimal() or assignment.name == catalogue.TOUR_NAME):
            tour = [catalogue.TOUR_NAME] if any(map(assignment.exercises_in, catalogue.TOUR)) else []
            return " ".join(dict.fromkeys([*tour, *lessons]))
        if lessons:
            return shlex.quote(assignment.name)
    return ""


def _link(visit: Visit, exercises: Sequence[str], folder: str = "") -> str:
    """Return a link to a visit, followed by the exercises unless they are all of its lesson's."""
    lesson = visit.lesson
    link = f"[{lesson.number} · {lesson.title}]({folder}{visit.address})"
    return link if len(exercises) == len(lesson.exercises) else f"{link}, {_named(exercises)}"


def _named(exercises: Sequence[str]) -> str:
    *others, last = exercises
    return f"exercises {', '.join(others)} and {last}" if others else f"exercise {last}"


def _closing_cell(cells: Sequence[Cell]) -> Cell | None:
    """Return the cell with a notebook's closing directions. In an instructor's own lesson, it may have any ID."""
    named = [cell for cell in cells if cell["id"] == NEXT_CELL]
    linking = [cell for cell in cells[-1:] if cell["cell_type"] == "markdown" and NEXT_LINK.search(source_of(cell))]
    return next(iter(named or linking), None)


def _leads_to(cells: Sequence[Cell], address: str) -> bool:
    cell = _closing_cell(cells)
    return cell is not None and any(link.endswith(f"({address})") for link in NEXT_LINK.findall(source_of(cell)))


def _end_with(cells: list[Cell], line: str) -> None:
    """Replace a notebook's link to the next lesson with `line`, and keep whatever an instructor wrote around it."""
    if cell := _closing_cell(cells):
        text = source_of(cell)
        for preview in PREVIEWS:
            text = text.replace(preview, "")
        # If the instructor's words continue the link's sentence, they need the link as their subject.
        text = NEXT_LINK.sub(r"See also: \1", NEXT_SENTENCE.sub("", text))
        cell["source"] = f"{text.rstrip()}\n\n{line}".lstrip()
    elif line != END:
        cells.append(markdown_cell(NEXT_CELL, line))


def _end_of_section(cells: Sequence[Cell], exercise: Exercise) -> int:
    """Return the index after the cells that discuss an exercise."""
    after = [ends_at(exercise, cell) for cell in cells].index(True) + 1
    for index, cell in enumerate(cells[after:], after):
        if cell["cell_type"] == "markdown" and source_of(cell).startswith(SECTION_STARTS):
            return index
        if "exercise" in cell["metadata"].get("tags", ()):
            break
    return min(after, len(cells) - 1)
