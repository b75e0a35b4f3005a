"""Refuse a file that was passed for the term's gradebook by mistake, before it changes the class or the exports."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from labsupport.errors import LearnerError
from labsupport.instructor.grading.gradebook import Filed
from labsupport.instructor.grading.intake.spreadsheets import number
from labsupport.instructor.grading.reports import canvas
from labsupport.instructor.grading.term.class_lists import ClassLists
from labsupport.instructor.grading.term.ledger import Ledger
from labsupport.instructor.grading.term.submitted import short_hash

DOWNLOAD = "download Canvas's gradebook, or the assignment's grading worksheet from Moodle, and use that file"
OLD = (
    "You gave this gradebook before, and a different one since, so nothing was exported, and the later one still "
    "counts. If you have just downloaded this one, add --repeat."
)


def digest_of(table: Iterable[Sequence[str]]) -> str:
    """Return a hash of a table's values, which stays the same when a spreadsheet saves the table again."""
    rows = []
    for row in table:
        cells = [cell.strip() for cell in row if cell.strip()]
        if cells[:1] != [canvas.POINTS_POSSIBLE[0].strip()]:
            rows.append([cell if number(cell) is None else number(cell) for cell in cells])
    return short_hash(rows)


def refuse_own_table(file_name: str, lists: ClassLists, ledger: Ledger) -> None:
    """Raise `LearnerError` for a table that an export has written, whose marks would all count as delivered."""
    given = lists.current
    if not lists.is_repeated and digest_of([given.header, *(one.row.cells for one in given.entries)]) in ledger.tables:
        raise LearnerError(
            f"{file_name} is a file that the grader wrote for you to import, and not a gradebook.", do=DOWNLOAD
        )


def refuse_strangers(file_name: str, lists: ClassLists, filed: Filed, ledger: Ledger) -> None:
    """Raise `LearnerError` for a gradebook that has none of the term's learners.

    If no learner on the earlier lists has any work, those were the wrong ones, and this gradebook may replace them.
    """
    gradebook = lists.current
    if lists.is_repeated or not (gradebook.is_canvas or gradebook.worksheet):
        return
    earlier = [entry for name in lists.history if name != lists.name for entry in lists[name].entries]
    if any(map(gradebook.counterpart, earlier)):
        return
    with_work = [entry for _, one in filed.submissions for entry in one.hand_in.owner.listed]
    for owner in filed.owners:  # An exam has marks without submissions.
        if any(row.reported for row in ledger.rows.get(owner.name, {}).values()):
            with_work += owner.listed
    if with_work and not any(map(gradebook.counterpart, with_work)):
        raise LearnerError(
            f"{file_name} lists none of your learners.",
            cause="it belongs to another course, or to a section that has no work here yet",
            do="use this course's gradebook; to add a section, grade its submissions with its gradebook in --class",
        )
