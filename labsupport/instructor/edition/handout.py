"""Add the reference solutions that an instructor has named to a learners' edition.

A solution goes out only if its exercise was named, and so was every exercise whose solution it gives away. Otherwise it
waits, as the first milestones of a project wait for the last. The edition records the named exercises, so that each
week's command names only that week.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence

from labsupport.checks.exercise import Exercise, Lesson
from labsupport.documents import conversion
from labsupport.documents.versions import source_of
from labsupport.errors import LearnerError
from labsupport.instructor.edition import navigation
from labsupport.instructor.edition.term import Term
from labsupport.lessons import catalogue
from labsupport.questions.question import call_in, checked
from labsupport.view.help_folds import HARDENED, MINIMAL

NONE = "none"
SHORTEST_TELLING_LINE = 13  # Unrelated answers share shorter lines, such as `return False`.


def named(words: Sequence[str], plan: Term) -> frozenset[str]:
    """Return the IDs of the exercises that the values of ``--solutions`` name.

    Assigned work goes only by its assignment's name, so that "03" for the third week cannot hand out lesson 03.
    """
    weeks = _weeks(plan)
    assigned = set().union(*weeks.values())
    lessons = {
        name: {one.id for lesson in own for one in lesson.exercises}
        for name, own in catalogue.by_name(catalogue.assignable()).items()
    }
    others = lessons | {one: {one} for ids in lessons.values() for one in ids}
    choices = {name: ids for name, ids in others.items() if not ids & assigned} | weeks
    names = [name.strip() for word in words for name in word.split(",")]
    for name in names:
        if name not in choices:
            kind = "assignment with exercises" if weeks else "lesson or exercise"
            without_term = "name tour, a lesson such as 04 or an exercise such as 04.1; for a week, pass --term"
            raise LearnerError(
                f"There is no {kind} named {name!r}, so the edition was not written.",
                do=f"choose from {', '.join(weeks)}" if weeks else without_term,
            )
    return frozenset(one for name in names for one in choices[name])


def add(files: dict[str, bytes], plan: Term) -> None:
    """Put the solutions of `plan` into an edition's notebooks, and into the record that `hint` and the cards read."""
    given_away = _given_away(plan)
    record: dict[str, dict[str, str]] = {}
    for lesson in catalogue.assignable():
        chosen = [one for one in checked(lesson) if one.id in plan.solutions]
        name = f"lessons/{lesson.notebook}.ipynb"
        if chosen and name not in files:
            raise LearnerError(
                f"--solutions names lesson {lesson.number}, which learners lack, so the edition was not written.",
                do=f"correct the name, or add --lessons {lesson.number}",
            )
        ready = [one for one in chosen if not _awaited(given_away[one.id], plan)]
        record |= {one.id: _code(one) if one in ready else {} for one in chosen}
        if ready:
            files[name] = _with_solutions(files[name], ready, record)
    if record:
        files[catalogue.HANDOUT_FILE] = json.dumps(record, indent=1).encode() + b"\n"


def summary(plan: Term) -> Iterator[str]:
    """Yield the lines that tell the instructor which solutions an edition has, and which wait."""
    given_away = _given_away(plan)
    groups: dict[frozenset[str], list[str]] = {}
    for exercise_id, others in given_away.items():
        groups.setdefault(_awaited(others, plan), []).append(exercise_id)
    if ready := groups.pop(frozenset(), []):
        yield f"the edition has the solutions to {described(ready, plan)}"
    if practice := {other for one in ready for other in given_away[one]}:
        yield f"they also give away these unassigned exercises: {described(practice, plan)}"
    for awaited, ids in groups.items():
        yield (
            f"the solutions to {described(ids, plan)} would give away {described(awaited, plan)}, "
            "so they wait until you name that work too"
        )


def described(ids: Collection[str], plan: Term) -> str:
    """Return a list of exercises with their assignments, such as "week-01 (00.1, 00.2), T.1"."""
    weeks = {name: sorted(own.intersection(ids)) for name, own in _weeks(plan).items()}
    assigned = [f"{name} ({', '.join(own)})" for name, own in weeks.items() if own]
    return ", ".join([*assigned, *sorted(set(ids).difference(*weeks.values()))])


def _weeks(plan: Term) -> dict[str, set[str]]:
    lessons = catalogue.assignable()
    return {week.name: {one for lesson in lessons for one in week.exercises_in(lesson)} for week in plan.assignments}


def _awaited(given_away: frozenset[str], plan: Term) -> frozenset[str]:
    """Return those of some exercises that can earn points. Without a term, any may be assigned later."""
    return given_away & plan.unopened.union(*_weeks(plan).values()) if plan.assignments else given_away


def _code(exercise: Exercise) -> dict[str, str]:
    return {"solution": catalogue.solution_of(exercise), "production": catalogue.production_version_of(exercise)}


def _given_away(plan: Term) -> dict[str, frozenset[str]]:
    """Map each named exercise to the unnamed ones that share its code, or most of whose secret lines it has."""
    if not plan.solutions:
        return {}
    versions = {}
    secrets = {}
    for lesson in catalogue.assignable():
        public = _public_lines(lesson)
        for one in checked(lesson):
            code = _code(one)
            versions[one.id] = set(filter(None, code.values()))
            if one.id not in plan.solutions:
                secrets[one.id] = _lines(code["solution"]) - public
    shown = {one: _lines("\n".join(own)) for one, own in versions.items() if one in plan.solutions}
    return {
        one: frozenset(
            other
            for other, secret in secrets.items()
            if versions[one] & versions[other] or len(lines & secret) > len(secret) / 2
        )
        for one, lines in shown.items()
    }


def _public_lines(lesson: Lesson) -> set[str]:
    notebook = conversion.unedited(lesson)
    return _lines("\n".join(map(source_of, json.loads(notebook)["cells"]))) if notebook else set()


def _lines(code: str) -> set[str]:
    lines = (line.partition("# ")[0].strip() for line in code.splitlines())
    return {line for line in lines if len(line) >= SHORTEST_TELLING_LINE}


def _with_solutions(data: bytes, exercises: Sequence[Exercise], record: Mapping[str, Mapping[str, str]]) -> bytes:
    """Return a notebook with each solution below its exercise cell. As text, it cannot replace the learner's answer."""
    notebook = json.loads(data)
    cells = notebook["cells"]
    calls = {one.call: one.id for one in exercises}
    below: dict[int, list[str]] = {}
    position = 0
    tagged: dict[str, int] = {}  # A question's tests need not follow its exercise cell directly.
    for index, cell in enumerate(cells):
        if "exercise" in conversion.tags_of(cell):
            position = index + 1
            tagged |= dict.fromkeys(conversion.tags_of(cell), position)
        elif "check" in conversion.tags_of(cell) and (call := call_in(source_of(cell))) in calls:
            below.setdefault(tagged.get(calls[call], position), []).append(calls[call])
    for position, ids in reversed(below.items()):
        code = record[ids[0]]
        folds = [_fold(f"Compare with the reference solution to {', '.join(ids)}", code["solution"])]
        if code["production"]:
            folds.append(_fold(f"{HARDENED} ({MINIMAL})", code["production"]))
        cell_id = conversion.HANDED_OUT + re.sub(r"[^a-zA-Z0-9]", "-", ids[0])
        lines = "\n\n".join(folds).splitlines(keepends=True)
        cells.insert(position, navigation.markdown_cell(cell_id, "") | {"source": lines})
    return (json.dumps(notebook, indent=1, ensure_ascii=False) + "\n").encode()


def _fold(title: str, code: str) -> str:
    heading = f'<summary style="margin: 0.6em 0"><b>{title}</b></summary>'
    return f"<details>{heading}\n\n{conversion.fenced(code.strip(), 'python')}\n\n</details>"
