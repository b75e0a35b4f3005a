"""Generate what an instructor needs to plan a term: the tables in docs/teaching.md, and the website's outlines.

A generated part lies between ``<!-- generated: KIND -->`` and ``<!-- end -->``. The other text is edited in place.

    overview        a table of all lessons
    route NN NN …   a table of these lessons, in this order
    term FILE       a table of the assignments in a term.toml, one per week with its preparation, and of its exams
    summary FILE    only the hours of such a term, and the work that it omits

A fork may change any lesson or term file, so no part stops a release.
"""

from __future__ import annotations

import itertools
import math
import re
import sys
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from labsupport.checks.exercise import Exercise, Lesson
from labsupport.documents import edition_files
from labsupport.instructor.edition import outlines
from labsupport.instructor.edition.outlines import Outline
from labsupport.lessons import catalogue

PAGE = Path(edition_files.TEACHING_PAGE)
PART = re.compile(r"<!-- generated: (?P<request>[^\n]+) -->\n.*?<!-- end -->", re.DOTALL)
RELATIVE_LINK = re.compile(r"\]\((?![a-z]+:|\.\./)")
NOT_STATED = "not stated"

Course = Mapping[str, Outline]  # The keys are the lessons' numbers.


def page(path: Path) -> str:
    """Return the text of the page at `path`, with its generated parts brought up to date.

    A part that cannot be generated is left empty, with a warning on standard error.
    """
    course = _read_course()

    def fill(part: re.Match[str]) -> str:
        request = part["request"]
        try:
            text = _generate(request, course, path.parent)
        except (OSError, ValueError) as error:
            print(f"warning: correct or remove the part {request!r} of {path}: {error}", file=sys.stderr)
            text = "This table is not available."
        return f"<!-- generated: {request} -->\n\n{text}\n\n<!-- end -->"

    return PART.sub(fill, path.read_text("utf-8"))


def outlines_page() -> str:
    """Return a page with each lesson's prerequisites, objectives and readings. Its links are relative to docs/."""
    course = _read_course()
    introduction = f"Use these outlines to choose lessons when you [plan a term](../{PAGE.as_posix()})."
    return "\n\n".join(["# Lesson outlines", introduction, *(_section(one, course) for one in course.values())]) + "\n"


def _read_course() -> Course:
    lessons = [lesson for lesson in catalogue.lessons() if catalogue.solved_notebook(lesson).exists()]
    return {lesson.number: outlines.read(lesson) for lesson in lessons}


def _generate(request: str, course: Course, folder: Path) -> str:
    match request.split():
        case ["overview"]:
            return _overview(course)
        case ["route", *numbers]:
            return _route(numbers, course)
        case ["term", name]:
            return _term(folder / name, course)
        case ["summary", name]:
            return _summary([item for _, _, work, _ in assignments(folder / name) for item in work], course)
    raise ValueError("the kinds of part are overview, route, term and summary")


def _overview(course: Course) -> str:
    rows = [
        (
            _link(outline.lesson),
            ", ".join(filter(None, [outlines.tour_links(outline.tour, "../lessons"), *outline.prerequisites]))
            or "none",
            _hours([number], course),
            len(outline.lesson.exercises),
            outline.lesson.points,
            _in_browser(outline.lesson),
        )
        for number, outline in course.items()
    ]
    table = _table(("Lesson", "Builds on", "Hours", "Exercises", "Points", "Checked in a browser"), rows)
    return f"{table}\n\nAll {len(course)} lessons take {_duration(course, course)}."


def _in_browser(lesson: Lesson) -> str:
    ids = [exercise.id for exercise in lesson.exercises if not exercise.needs_servers]
    if len(ids) == len(lesson.exercises):
        return "all"
    return ", ".join(ids) or "none"


def _section(outline: Outline, course: Course) -> str:
    lesson = outline.lesson
    tour = outlines.tour_links(outline.tour, "../lessons")
    prerequisites = "; ".join(filter(None, [tour, _describe(outline.prerequisites, course)]))
    paragraphs = [
        f"## {lesson.number} · {lesson.title}",
        f"**Builds on:** {prerequisites or 'no other lesson'}. **Systems started:** {outline.systems or NOT_STATED}.",
        "**Objectives.** Learners will be able to:",
        outline.objectives or NOT_STATED,
    ]
    if outline.readings:
        paragraphs += ["**Readings.**", outline.readings]
    text = "\n\n".join(paragraphs).replace("](#", f"]({lesson.notebook}.ipynb#")
    return RELATIVE_LINK.sub("](../lessons/", text)


def _route(numbers: Sequence[str], course: Course) -> str:
    rows = [(step, _describe([number], course), _hours([number], course)) for step, number in enumerate(numbers, 1)]
    return f"{_table(('Step', 'Lesson', 'Hours'), rows)}\n\n{_summary(numbers, course)}"


def _term(path: Path, course: Course) -> str:
    rows: list[tuple[object, ...]] = []
    all_work: list[str] = []
    weeks = itertools.count(1)
    term = assignments(path)
    steps = ([outline for item in work if (outline := _find(item, course)[0])] for _, _, work, _ in term)
    shares = _as_percentages([weight for *_, weight in term])
    for (_, exam, work, _), weight, stops in zip(term, shares, outlines.preparation(steps), strict=True):
        if exam:
            rows.append(("", "", exam, "", weight))
        else:
            preparation = outlines.tour_links(stops, "../lessons")
            rows.append((next(weeks), preparation, _describe(work, course), _hours(work, course), weight))
        all_work += work
    return f"{_table(('Week', 'Preparation', 'Work', 'Hours', 'Weight'), rows)}\n\n{_summary(all_work, course)}"


def _as_percentages(weights: Sequence[object]) -> Sequence[object]:
    """Return each weight's share of the term total, as ``grade`` prints it, unless the weights give no total."""
    numbers = [weight for weight in weights if isinstance(weight, int | float)]
    total = sum(numbers)
    if len(numbers) < len(weights) or not total:
        return weights
    return [f"{100 * weight / total:.3g}%" for weight in numbers]


def assignments(path: Path) -> list[tuple[str, str, list[str], object]]:
    """Return each assignment's name, title if it is an exam, work and weight, with the grader's defaults."""
    import tomlkit.exceptions  # The grading processes load this module without needing it.

    try:
        tables = tomlkit.parse(path.read_text("utf-8-sig")).unwrap().get("assignments")
    except tomlkit.exceptions.TOMLKitError as error:
        raise ValueError(error) from error
    if not isinstance(tables, dict) or not all(isinstance(table, dict) for table in tables.values()):
        raise ValueError("a term file needs one table per week, such as [assignments.week-01]")
    default_weight = 1 if any("weight" in table for table in tables.values()) else "by points"
    found = []
    for name, table in tables.items():
        exam = str(table.get("title") or name) if "marks" in table else ""
        work = [] if exam else table.get("exercises", [name])
        items = work if isinstance(work, list) else [work]
        padded = [re.sub(r"^\d\b", r"0\g<0>", str(item)) for item in items]  # The grader reads 7.1 as "07.1".
        found.append((name, exam, padded, table.get("weight", default_weight)))
    return found


def _describe(work: Sequence[str], course: Course) -> str:
    """Return a link for each item of `work`, which is a lesson's number or an exercise's ID."""
    links = []
    for item in work:
        outline, exercise = _find(item, course)
        links.append(_link(outline.lesson, exercise) if outline else f"{item} (not in this course)")
    return "; ".join(links)


def _summary(work: Sequence[str], course: Course) -> str:
    omitted = []
    for number, outline in course.items():
        if number not in work:
            ids = [exercise.id for exercise in outline.lesson.exercises if exercise.id not in work]
            omitted += [number] if len(ids) == len(outline.lesson.exercises) else ids
    return f"This route takes {_duration(work, course)}. It omits {', '.join(omitted) or 'nothing'}."


def _duration(work: Iterable[str], course: Course) -> str:
    hours = _hours(work, course)
    return "an unknown time, because a lesson has no estimate" if hours == NOT_STATED else f"an estimated {hours} hours"


def _hours(work: Iterable[str], course: Course) -> str:
    """Return the time for some lessons and exercises. An exercise takes a share of its lesson's time, by points."""
    low = high = 0.0
    for item in work:
        outline, exercise = _find(item, course)
        if outline is None:
            continue
        if outline.hours is None:
            return NOT_STATED
        share = exercise.points / (outline.lesson.points or 1) if exercise else 1.0
        low += share * outline.hours.low
        high += share * outline.hours.high
    return f"{_nearest_half(low):g} to {_nearest_half(high):g}"


def _nearest_half(hours: float) -> float:
    return math.floor(2 * hours + 0.5) / 2


def _find(item: str, course: Course) -> tuple[Outline | None, Exercise | None]:
    """Return the lesson of an item of work, or None if the course lacks the item, and the exercise if it is one."""
    for outline in course.values():
        for exercise in outline.lesson.exercises:
            if exercise.id == item:
                return outline, exercise
    return course.get(item), None


def _link(lesson: Lesson, exercise: Exercise | None = None) -> str:
    label = f"{exercise.id} {exercise.title}" if exercise else f"{lesson.number} {lesson.title}"
    return f"[{label}](../lessons/{lesson.notebook}.ipynb)"


def _table(header: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    lines = [header, ["---"] * len(header), *rows]
    return "\n".join(f"| {' | '.join(map(str, line))} |" for line in lines)
