"""Take the two forms of an export: the gradebook that the instructor has downloaded, and the choices on its rows."""

from __future__ import annotations

import base64
import binascii
from collections.abc import Callable
from pathlib import PurePath

from labsupport.errors import LearnerError
from labsupport.instructor.grading.decisions import Edit
from labsupport.instructor.grading.intake.spreadsheets import number
from labsupport.instructor.grading.reports.differences import is_of_group
from labsupport.instructor.grading.results import Difference, Results, Status
from labsupport.instructor.grading.review.desk import Desk, Given
from labsupport.instructor.grading.review.forms import Edits, Form, Saved, Stale
from labsupport.instructor.grading.review.items import Item, link
from labsupport.instructor.grading.term.deliveries import LEAVE, REPLACE
from labsupport.instructor.grading.term.submitted import short_hash

SOURCES = "choose Canvas's gradebook export, or the assignment's grading worksheet from Moodle"


def stamp(results: Results) -> str:
    """Return a hash of the rows that a page shows, so that no export has a row which the instructor has not seen."""
    return short_hash(
        [(row.key, row.shown, row.cells, row.status, row.may_be_penalty, row.is_written) for row in results.differences]
    )


def kept_mark(row: Difference) -> float | None:
    """Return the final mark that would keep a typed one, or None if there is no such mark."""
    value = number(row.shown)
    # A final mark would apply to all members of a group, and a total follows from the marks.
    if row.status is not Status.TYPED or value is None or value < 0 or not row.paper or is_of_group(row):
        return None
    return round(value / row.factor, 2)


def read_gradebook(desk: Desk, form: Form) -> Saved:
    """Compare the marks with an uploaded gradebook. Nothing is stored yet."""
    try:
        contents = base64.b64decode(form["contents"], validate=True)
    except binascii.Error:
        raise LearnerError("The file did not arrive whole.", do="choose it again") from None
    is_workbook = PurePath(form["name"]).suffix.lower() == ".xlsx"
    desk.use_gradebook(Given("gradebook.xlsx" if is_workbook else "gradebook.csv", contents))
    roster = desk.term.lists.current
    if not roster.is_canvas and not roster.worksheet:
        desk.use_gradebook(None)
        raise LearnerError("This file is a class list, but not a gradebook.", do=SOURCES)
    return Saved("", link("export", gradebook=desk.term.lists.name))


def write_files(desk: Desk, form: Form) -> Saved:
    """Store the typed marks that the instructor keeps, and write the rows that the page has shown."""
    if desk.given and not form["gradebook"]:
        desk.use_gradebook(None)
    if form["gradebook"] and (not desk.given or form["stamp"] != stamp(desk.compared())):
        raise Stale
    if form["gradebook"] and desk.term.lists.later_gradebook and not form["is-fresh"]:
        raise LearnerError("This gradebook seems to be an old one.", do="download it again, or confirm that it is new")
    edits = Edits(desk)
    chosen = {}
    for row in desk.compared().differences if desk.given else ():
        choice = form[f"choice-{row.key}"]
        if not choice and row.may_be_penalty and form["leave-late"]:
            choice = LEAVE
        if choice in (REPLACE, LEAVE):
            chosen[row.key] = choice
        elif choice == "keep" and row.paper and (mark := kept_mark(row)) is not None:
            key = Item(desk, row.learner, row.assignment).key(row.assignment)
            edits.add(Edit(key, {"mark": f"{mark:g}"}, seen=row.paper.work))
    edits.save()
    desk.export(chosen)
    return Saved("The files are written.", link("export", written="yes"))


ACTIONS: dict[str, Callable[[Desk, Form], Saved]] = {"gradebook": read_gradebook, "export": write_files}
