"""Compare the marks with a gradebook that the instructor has just downloaded, and choose the rows to export.

The ledger remembers the marks that were written since the last one that a gradebook showed. That tells the grader's own
marks in the LMS from any other value, whether a person or the LMS has set it:

    The LMS shows                            The row is
    the present mark                         left out
    nothing, or a remembered mark below it   written
    a remembered mark above it               lower, and written only if chosen
    anything else                            typed, and written only if chosen

With ``lms_deducts``, Canvas sets values itself, so the instructor can also leave a row as it is. `term.receipts`
remembers the outcome.

No file can prove that it is fresh, and Canvas imports a stale row without a question. A repeated command often has an
old gradebook, so unless the instructor says otherwise, Canvas may already have the last mark that was written. Moodle
skips a stale row itself.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from labsupport.instructor.grading.intake.spreadsheets import number
from labsupport.instructor.grading.reports.upload import Import
from labsupport.instructor.grading.results import Difference, Status
from labsupport.instructor.grading.term.ledger import Ledger, Row, Score
from labsupport.instructor.grading.term.selection import ALL, Selection

ROUNDING = 0.0051  # Exports have two decimals.
REPLACE = "replace"
LEAVE = "leave"
FIRST_MARK = "first mark"
EDITED = "typed or computed there since the last export"
PENALTY = "submitted late, so this may be Canvas's penalty"
REPLACED_BEFORE = "an earlier file had this mark, so it needs --repeat and --accept LEARNER:ASSIGNMENT"
LATE_ATTEMPT = "Canvas deducts for the late attempt, also from the points that were earned on time"


class Consent(NamedTuple):
    """What the instructor has chosen for one export.

    Attributes:
        accepted: The marks that ``--accept`` or the policy names.
        rows: `REPLACE` or `LEAVE` for each row that was chosen on the Export page, by `Difference.key`.
        is_fresh: Whether the gradebook is known to be newer than the last import.
        packs_all: Whether the feedback for Canvas includes the pages that were sent before.
    """

    accepted: Selection
    rows: Mapping[str, str]
    is_fresh: bool = False
    packs_all: bool = False


def choose(ledger: Ledger, imports: Sequence[Import], consent: Consent) -> None:
    """Give each row of the gradebook for this export its status, and decide whether it is written."""
    pairs = [(table, row) for table in imports for row in table.rows if row.is_listed]
    unfinished = set(ledger.unfinished)
    held: set[str] = set()
    # The marks come first, because a learner's term total waits for each of them.
    for table, row in sorted(pairs, key=lambda pair: pair[1].paper is None):
        # No file has had the row of an interrupted export, so it cannot have been imported.
        is_fresh = consent.is_fresh or table.skips_stale_rows or row.key in unfinished
        known = remembered_of(ledger, row)
        row.status = _status(row, known, is_fresh)
        row.is_typed = row.status is Status.TYPED and not _has_own_mark(row, known)
        row.may_be_penalty = _may_be_penalty(row, known)
        row.why = _why(row, known)
        if _is_left(row, known, consent):
            row.status = Status.LEFT
            row.may_be_penalty = False
        row.is_written = _is_written(row, known, consent, is_fresh)
        if row.is_unchosen and not is_fresh and _was_replaced(row, known):
            row.why = "; ".join(filter(None, [row.why, REPLACED_BEFORE]))
        if row.paper and row.is_unchosen:
            held.add(row.learner)
        elif not row.paper and row.learner in held:
            row.status = Status.NEW if row.status is Status.WRITTEN_BEFORE else row.status
            row.is_written = False


def remembered_of(ledger: Ledger, row: Difference) -> Row:
    """Return what the ledger has for a row. A term total takes the form of a mark."""
    if row.paper:
        return ledger.rows[row.learner][row.assignment]
    return Row(exported=tuple(Score(percent, 100) for percent in ledger.totals.get(student_of(row), ())))


def student_of(row: Difference) -> str:
    """Return the ID under which Canvas knows a row's learner, or else the name."""
    name, canvas_id = row.cells[:2]
    return canvas_id or name


def score_of(row: Difference) -> Score:
    """Return a row's present mark."""
    return Score(row.points, row.paper.lesson.points if row.paper else 100)


def _in_lms(row: Difference, score: Score) -> float:
    """Return a mark in the LMS's points."""
    return score.points / score.of * score_of(row).of * row.factor


def _equals(row: Difference, score: Score, tolerance: float = 0.0) -> bool:
    value = number(row.shown)
    return value is not None and abs(value - _in_lms(row, score)) < ROUNDING * max(1.0, row.factor) + tolerance


def _shows(row: Difference, written: Score) -> bool:
    """Return whether the LMS's value is a mark that the grader has written, which Moodle may round for display."""
    return _equals(row, written, row.display_error)


def since_last_seen(row: Difference, known: Row) -> tuple[Score, ...]:
    """Return the remembered marks without those that precede the one in the LMS, which only a person would put back.

    Moodle's comment shows which mark was uploaded, even if that was edited afterward.
    """
    seen = [index for index, one in enumerate(known.exported) if _shows(row, one) or one.points == row.explained]
    return known.exported[max(seen, default=0) :]


def _has_own_mark(row: Difference, known: Row) -> bool:
    return any(_shows(row, one) for one in since_last_seen(row, known))


def _status(row: Difference, known: Row, is_fresh: bool) -> Status:
    score = score_of(row)
    remembered = since_last_seen(row, known)
    has_own_mark = _has_own_mark(row, known)
    # Canvas may have a later mark than its gradebook shows.
    assumed = remembered[-1:] if not is_fresh and (has_own_mark or not row.shown) else ()
    if _has_present_mark(row, remembered) and assumed in ((), (score,)):
        return Status.TYPED if _may_be_chance(row, known) else Status.SAME
    if row.shown and (not has_own_mark or _has_late_attempt(row)):
        return Status.TYPED
    before = [one for one in remembered if _shows(row, one)]
    is_lower = any(_in_lms(row, one) > _in_lms(row, score) + ROUNDING for one in (*before, *assumed))
    if is_lower and row.paper:  # A total follows its marks, and falls whenever a new one is below it.
        return Status.LOWER
    return Status.WRITTEN_BEFORE if remembered[-1:] == (score,) else Status.NEW


def _has_present_mark(row: Difference, remembered: Sequence[Score]) -> bool:
    """Return whether the LMS's value is the row's mark. A rounded value stands for the last mark that was written."""
    score = score_of(row)
    if row.display_error and remembered and _shows(row, remembered[-1]):
        return abs(_in_lms(row, remembered[-1]) - _in_lms(row, score)) < ROUNDING
    return _equals(row, score)


def _may_be_chance(row: Difference, known: Row) -> bool:
    """Return whether a value that equals the mark of late work was in Canvas before that mark could arrive there.

    It may be an earlier mark after Canvas's penalty. Only a final mark is meant to stay as it is shown.
    """
    if not row.is_late_in_canvas or not row.paper or row.paper.change.final is not None or not known.exported:
        return False
    if score_of(row) not in known.exported:
        return True
    return bool(known.written_with) and _was_replaced(row, known)


def is_unchanged(row: Difference, cell: str) -> bool:
    """Return whether the LMS's value is the one in an earlier gradebook's cell, even if a spreadsheet has saved it."""
    return row.shown == cell or (number(cell) is not None and number(row.shown) == number(cell))


def _may_be_penalty(row: Difference, known: Row) -> bool:
    """Return whether the row looks as it would after an import and Canvas's penalty. A person can do the same."""
    value = number(row.shown)
    if not row.is_late_in_canvas or row.status is not Status.TYPED or value is None:
        return False
    is_earlier_mark = any(_shows(row, one) for one in (*known.superseded, *known.exported))
    return _has_changed_since_export(row, known) and 0 < value < row.new and not is_earlier_mark


def _has_late_attempt(row: Difference) -> bool:
    """Return whether Canvas's own penalty reaches punctual points, because it goes by the latest attempt's time."""
    paper = row.paper
    if not paper or not row.canvas_deducts or not any(file.late for file in paper.submissions):
        return False
    punctual = {file.work for file in paper.submissions if file.canvas_file_id and not file.late}
    versions = [version for part in paper.parts or (paper,) for version in (part, *part.others)]
    return any(version.points for version in versions if version.version in punctual)


def _why(row: Difference, known: Row) -> str:
    causes = list(known.causes) if row.shown or row.status is Status.LOWER else [FIRST_MARK]
    if row.may_be_penalty:
        causes = [PENALTY]
    elif row.is_typed and _has_changed_since_export(row, known):
        causes = [EDITED]
    if row.paper and not row.paper.has_work:
        causes = ["nothing was submitted"]
    if row.status is Status.SAME:
        return "only the comment is new" if row.needs_comment else ""
    if row.status is Status.LOWER and not _shows(row, known.exported[-1]) and known.exported[-1] != score_of(row):
        causes.append(f"the last file had {round(_in_lms(row, known.exported[-1]), 2):g}")
    if _has_late_attempt(row):
        causes.append(LATE_ATTEMPT)
    return "; ".join(causes)


def _is_left(row: Difference, known: Row, consent: Consent) -> bool:
    """Return whether the instructor leaves the row, or has left it with the same two values and does not replace it."""
    if not row.can_be_left:
        return False
    if row.key in consent.rows:
        return consent.rows[row.key] == LEAVE
    was_left = known.left_mark == score_of(row) and is_unchanged(row, known.left.get(student_of(row), ""))
    return was_left and not consent.accepted.names_only(row.learner, row.assignment)


def _is_written(row: Difference, known: Row, consent: Consent, is_fresh: bool) -> bool:
    if row.status is Status.LEFT:
        return False
    if row.status is Status.WRITTEN_BEFORE:
        return is_fresh
    if row.status is Status.SAME:
        return row.needs_comment
    if row.status is Status.NEW:
        return True
    return _is_chosen(row, known, consent) and (is_fresh or not _was_replaced(row, known))


def _was_replaced(row: Difference, known: Row) -> bool:
    """Return whether an earlier file has replaced this value with this mark, so the gradebook may be old."""
    return known.exported[-1:] == (score_of(row),) and is_unchanged(row, known.lms_text)


def _has_changed_since_export(row: Difference, known: Row) -> bool:
    """Return whether this mark was the last one written, and the LMS had another value at that time."""
    return known.exported[-1:] == (score_of(row),) and not is_unchanged(row, known.lms_text)


def _is_chosen(row: Difference, known: Row, consent: Consent) -> bool:
    paper = row.paper
    if consent.rows.get(row.key) == REPLACE:
        return True
    if not paper:
        return consent.accepted.includes(row.learner, ALL)
    if paper.change.accepted == row.points != known.accepted and known.exported[-1:] != (score_of(row),):
        return True
    # Canvas deducts after each import, so a choice for many rows would have every export write the mark again.
    if row.may_be_penalty or (row.is_late_in_canvas and _was_replaced(row, known)):
        return consent.accepted.names_only(row.learner, row.assignment)
    # A mark that was typed for a learner without a submission is usually for work that came in another way.
    if row.status is Status.TYPED and not paper.change and (paper.is_stray or not paper.has_work):
        return consent.accepted.names_learner(row.learner, row.assignment)
    return consent.accepted.includes(row.learner, row.assignment)
