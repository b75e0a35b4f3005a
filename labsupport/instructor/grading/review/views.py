"""Render the review's pages. They share the reports' templates, which escape every value."""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Callable
from pathlib import Path

import jinja2
from markupsafe import Markup

from labsupport.errors import LearnerError
from labsupport.instructor.grading import doubts
from labsupport.instructor.grading.early_stops import flagged, stops_early
from labsupport.instructor.grading.intake import instructor, spreadsheets
from labsupport.instructor.grading.intake.changes_table import Cells, Key
from labsupport.instructor.grading.reports import differences, pages, prose
from labsupport.instructor.grading.reports.upload import some
from labsupport.instructor.grading.results import Export, Mark, Status
from labsupport.instructor.grading.review import export, forms, groups, items, listings
from labsupport.instructor.grading.review.desk import Desk
from labsupport.instructor.grading.review.forms import Form
from labsupport.instructor.grading.term import exporting, reviewed
from labsupport.node.verdict import Verdict
from labsupport.submissions import records
from labsupport.submissions.reasons import Reader, worded
from labsupport.view.cards import VerdictCard, as_sentence
from labsupport.view.citations import label_and_text

TEMPLATES = Path(__file__).with_name("templates")
DESCRIPTIONS = {
    "mark": "mark {}",
    "points": "points added: {}",
    "excuse": "excused",
    "due": "extension: {}",
    "submitted": "submitted {}",
    "late": "late: {}",
    "belongs_to": "written by {}",
    "accept": "export the mark {} once",
    "comment": "“{}”",
}


def _render(template: str, desk: Desk, **values: object) -> str:
    queue = items.queue(desk)
    return (
        _environment()
        .get_template(f"{template}.html")
        .render(
            desk=desk,
            queue=queue,
            open_count=len(queue) + len(desk.filed.unfiled),
            removals=_removals,
            lost=functools.partial(forms.lost, desk),
            **values,
        )
    )


def problem(message: str) -> str:
    """Return the page that explains why another page cannot be shown."""
    return _environment().get_template("problem.html").render(message=message, open_count=0)


def exports(desk: Desk) -> list[Export]:
    """Return the files that can be downloaded. There are none while they lack a decision."""
    return [*desk.exported.exports, Export("grades.csv", "All marks, for a spreadsheet.")] if desk.exported else []


def _export(desk: Desk, query: Form) -> str:
    """Render the step of an export that the query names. Without one, the page asks for a new gradebook."""
    if query["written"] and desk.exported:
        return _render("exported", desk, results=desk.exported, files=exports(desk), same_file=exporting.SAME_FILE)
    is_compared = bool(desk.given) and query["gradebook"] == desk.term.lists.name
    found = desk.compared() if is_compared else desk.standing()
    return _render(
        "differences" if is_compared else "export",
        desk,
        results=found,
        stamp=export.stamp(found),
        differences=differences,
        kept_mark=export.kept_mark,
        same_file=exporting.SAME_FILE,
        Status=Status,
    )


def _queue(desk: Desk, query: Form) -> str:
    marks = [mark for papers in desk.papers.values() for paper in papers.values() for mark in paper.marks]
    blanks, stamp = forms.blanks(desk)
    return _render("queue", desk, blanks=blanks, blanks_stamp=stamp, early_stops=sum(map(stops_early, marks)))


def _mark(desk: Desk, query: Form) -> str:
    item = items.Item(desk, query["learner"], query["assignment"])
    cells = item.cells(item.assignment.name)
    points = cells.get("points", "")
    papers = desk.papers[item.assignment.name]
    # The author of an unidentified file is most likely a learner who seems to have submitted nothing.
    authors = sorted(desk.owners, key=lambda name: name in papers and bool(papers[name].files))
    return _render(
        "mark",
        desk,
        item=item,
        paper=item.paper,
        cells=cells,
        above_maximum=forms.ABOVE_MAXIMUM,
        is_excused=instructor.is_excused(cells),
        added=points if spreadsheets.number(points.lstrip("'")) else "",
        lateness=lambda text: instructor.LATE.get(text.lower()),
        absent=some([name for name in authors if name not in papers or not papers[name].files]),
        authors=[name for name in authors if name != item.owner.name],
    )


def _exercises(desk: Desk, query: Form) -> str:
    graded = [one for one in reversed(desk.assignments.values()) if one.exercises and desk.papers[one.name]]
    start = groups.starting_step(desk, graded)
    return _render("exercises", desk, graded=graded, start=start, groups_of=functools.partial(groups.of_exercise, desk))


def _exercise(desk: Desk, query: Form) -> str:
    found = groups.of_exercise(desk, query["assignment"], query["exercise"])
    if not found:
        raise LearnerError(f"There are no answers to {query['exercise']}.", do="choose another exercise")
    group = next((one for one in found if one.name == query["group"]), found[0])
    position = group.position(query["learner"])
    selection = group.selection(position)
    return _render(
        "exercise",
        desk,
        groups=found,
        group=group,
        exercise=group.exercise,
        answers=group.starting_at(position),
        selection=selection,
        selected={one.name for one in selection.answers},
        following=groups.next_step(desk, found, group, position),
    )


def _answer(desk: Desk, query: Form) -> str:
    item = items.Item(desk, query["learner"], query["assignment"])
    given = item.answer(query["exercise"])
    template = _environment().get_template("answer.html")
    return template.render(item=item, given=given, mark=given.mark, is_in_group=True) if given else ""


def _feedback(desk: Desk, query: Form) -> str:
    item = items.Item(desk, query["learner"], query["assignment"])
    return pages.learner_page(desk.learner(item.owner.name), desk.notices.seed)


PAGES: dict[str, Callable[[Desk, Form], str]] = {
    "queue": _queue,
    "mark": _mark,
    "exercises": _exercises,
    "exercise": _exercise,
    "answer": _answer,
    "feedback": _feedback,
    "learners": lambda desk, query: _render("learners", desk),
    "decisions": lambda desk, query: _render("decisions", desk),
    "export": _export,
}


def _for_browser(text: str) -> str:
    return worded(text, Reader.BROWSER)


def _described(cells: Cells, scope: str = ".") -> str:
    words = dict(DESCRIPTIONS)
    if not instructor.is_exercise(scope):
        words["mark"] = "final mark {}"
    if cells.get("points", "").lower() in instructor.EXCUSED:
        words["points"] = "excused"
    elif spreadsheets.number(cells.get("points", "")) == 0:
        words["points"] = "confirmed"
    words |= {name: f"no {reviewed.NOUNS.get(name, name)}" for name, text in cells.items() if not text}
    return "; ".join(text.format(cells[name]) for name, text in words.items() if name in cells)


def _removals(key: Key, cells: Cells) -> list[tuple[str, str]]:
    """Return each value of a line in words, with the value of the form that removes it."""
    values = [forms.Value(*key, name, cells[name]) for name in DESCRIPTIONS if name in cells]
    return [(_described({one.column: one.text}, key[1]), records.dumps(one)) for one in values]


def _verdict(mark: Mark, is_in_group: bool) -> Markup:
    """Return a verdict without the learner's hints. A group's page has already stated its diagnosis."""
    verdict = records.unpacked(mark.verdict)
    if is_in_group and verdict.misconception:
        is_stated = verdict.requirement == mark.exercise.requirement_broken_by(verdict.misconception)
        verdict = dataclasses.replace(verdict, misconception="", requirement="" if is_stated else verdict.requirement)
    card = VerdictCard(
        verdict,
        misconception=mark.exercise.misconceptions.get(verdict.misconception, ""),
        was_only_testing=mark.exercise._was_only_testing(mark.verdict),
    )
    return Markup(card.page(live=False))  # The card escapes the verdict's text itself.


def _plain_card(verdict: Verdict) -> Markup:
    return Markup(VerdictCard(verdict).page(live=False))


@functools.cache
def _environment() -> jinja2.Environment:
    environment = pages.environment().overlay(loader=jinja2.FileSystemLoader(TEMPLATES), trim_blocks=False)
    own: dict[str, Callable] = {
        "for_browser": _for_browser,
        "reason": lambda text: as_sentence(_for_browser(text)),
        "label_and_text": label_and_text,
        "described": _described,
        "reasons_on": lambda answer, item: item.reasons_on(answer),
        "verdict": _verdict,
        "plain_card": _plain_card,
        "stops_early": stops_early,
        "flagged": flagged,
        "is_blank": doubts.is_blank,
        "cells": listings.cells,
        "numbered": listings.numbered,
        "markdown": prose.markdown,
    }
    environment.filters = {**environment.filters, **own}
    environment.globals = {
        **environment.globals,
        "link": items.link,
        "in_order": items.in_order,
        "split_scope": instructor.split_scope,
        "task": listings.task,
    }
    return environment
