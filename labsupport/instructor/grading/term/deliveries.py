"""Compare the marks with a gradebook that the instructor has just downloaded, and choose the rows to export.

The ledger remembers the marks that were written since the last one that a gradebook showed. That tells the grader's own
marks in the LMS from those that a person has typed there:

    The LMS shows                            The row is
    the present mark                         left out
    nothing, or a remembered mark below it   written
    a remembered mark above it               lower, and written only if chosen
    anything else                            typed, and written only if chosen

No file can prove that it is fresh, and Canvas imports a stale row without a question. A repeated command often has an
old gradebook, so unless the instructor says otherwise, Canvas may already have the last mark that was written. Moodle
skips a stale row itself.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple

from labsupport.instructor.grading.intake.spreadsheets import number
from labsupport.instructor.grading.reports import comments
from labsupport.instructor.grading.reports.differences import is_of_group
from labsupport.instructor.grading.reports.upload import Import
from labsupport.instructor.grading.results import Difference, Paper, Status
from labsupport.instructor.grading.term.ledger import Ledger, Row, Score
from labsupport.instructor.grading.term.selection import ALL, Selection
from labsupport.submissions import records

ROUNDING = 0.0051  # Exports have two decimals.
FIRST_MARK = "first mark"
EDITED = "changed in your LMS since the last export"
LATE_ATTEMPT = "Canvas deducts for the late attempt, also from the points that were earned on time"


class Consent(NamedTuple):
    """What the instructor has chosen for one export.

    Attributes:
        accepted: The marks that ``--accept`` or the policy names.
        rows: The `Difference.key` of each row that was chosen on the Export page.
        is_fresh: Whether the gradebook is known to be newer than the last import.
    """

    accepted: Selection
    rows: Collection[str] = ()
    is_fresh: bool = False


def choose(ledger: Ledger, imports: Sequence[Import], consent: Consent) -> None:
    """Give each row of the gradebook for this export its status, and decide whether it is written."""
    pairs = [(table, row) for table in imports for row in table.rows if row.is_listed]
    held: set[str] = set()
    # The marks come first, because a learner's term total waits for each of them.
    for table, row in sorted(pairs, key=lambda pair: pair[1].paper is None):
        # The file of an interrupted export may never have been written.
        is_fresh = consent.is_fresh or table.skips_stale_rows or row.key in ledger.unfinished
        known = ledger.rows[row.learner][row.assignment] if row.paper else _of_total(ledger, row)
        row.status = _status(row, known, is_fresh)
        row.is_typed = row.status is Status.TYPED and not _has_own_mark(row, known)
        row.why = _why(row, known)
        if row.status is Status.WRITTEN_BEFORE:
            row.is_written = is_fresh
        elif row.status is Status.SAME:
            row.is_written = row.needs_comment
        else:
            row.is_written = row.status is Status.NEW or _is_chosen(row, known, consent)
        if row.paper and row.is_unchosen:
            held.add(row.learner)
        elif not row.paper and row.learner in held:
            row.status = Status.NEW if row.status is Status.WRITTEN_BEFORE else row.status
            row.is_written = False


def _of_total(ledger: Ledger, row: Difference) -> Row:
    """Return what is remembered of a term total, in the form in which it is remembered of a mark."""
    return Row(exported=tuple(Score(percent, 100) for percent in ledger.totals.get(_student(row), ())))


def _student(row: Difference) -> str:
    name, canvas_id = row.cells[:2]
    return canvas_id or name


def _score(row: Difference) -> Score:
    return Score(row.points, row.paper.lesson.points if row.paper else 100)


def _in_lms(row: Difference, score: Score) -> float:
    """Return a mark in the LMS's points."""
    return score.points / score.of * _score(row).of * row.factor


def _shows(row: Difference, score: Score) -> bool:
    value = number(row.shown)
    return value is not None and abs(value - _in_lms(row, score)) < ROUNDING * max(1.0, row.factor)


def _since_last_seen(row: Difference, known: Row) -> tuple[Score, ...]:
    """Return the remembered marks without those that precede the one in the LMS, which only a person would put back.

    Moodle's comment shows which mark was uploaded, even if that was edited afterward.
    """
    seen = [index for index, one in enumerate(known.exported) if _shows(row, one) or one.points == row.explained]
    return known.exported[max(seen, default=0) :]


def _status(row: Difference, known: Row, is_fresh: bool) -> Status:
    score = _score(row)
    remembered = _since_last_seen(row, known)
    is_last = remembered[-1:] == (score,)
    is_deducted = _is_deducted(row, remembered)
    has_own_mark = _has_own_mark(row, known)
    # Canvas may have a later mark than its gradebook shows.
    assumed = remembered[-1:] if not is_fresh and (has_own_mark or not row.shown) else ()
    # A deduction from the last mark can equal the new one by chance. Only a final mark is meant to stay as shown.
    is_chance = is_deducted and not is_last and row.paper and row.paper.change.final is None
    if _shows(row, score) and assumed in ((), (score,)) and not is_chance:
        return Status.SAME
    if is_deducted and is_last and row.shown != known.lms_text:
        return Status.SAME
    if row.shown and (not has_own_mark or _has_late_attempt(row.paper)):
        return Status.TYPED
    # After the LMS's own deduction, only the last mark that was written can be compared with the new one.
    before = [one for one in remembered if _shows(row, one)] or (remembered[-1:] if is_deducted else ())
    is_lower = any(_in_lms(row, one) > _in_lms(row, score) + ROUNDING for one in (*before, *assumed))
    if is_lower and row.paper:  # A total follows its marks, and falls whenever a new one is below it.
        return Status.LOWER
    return Status.WRITTEN_BEFORE if is_last else Status.NEW


def _has_own_mark(row: Difference, known: Row) -> bool:
    remembered = _since_last_seen(row, known)
    return _is_deducted(row, remembered) or any(_shows(row, one) for one in remembered)


def _is_deducted(row: Difference, remembered: Sequence[Score]) -> bool:
    """Return whether the LMS's mark may be a remembered one after the LMS's own late penalty."""
    paper = row.paper
    value = number(row.shown)
    if value is None or not paper or not paper.lesson.rules.lms_deducts:
        return False
    is_late = paper.late or any(file.late for file in paper.submissions)
    return is_late and any(value < _in_lms(row, one) - ROUNDING for one in remembered)


def _has_late_attempt(paper: Paper | None) -> bool:
    """Return whether Canvas's own penalty reaches punctual points, because it goes by the latest attempt's time."""
    if not paper or not paper.lesson.rules.lms_deducts or not any(file.late for file in paper.submissions):
        return False
    punctual = {file.work for file in paper.submissions if file.canvas_file_id and not file.late}
    versions = [version for part in paper.parts or (paper,) for version in (part, *part.others)]
    return any(version.points for version in versions if version.version in punctual)


def _why(row: Difference, known: Row) -> str:
    causes = list(known.causes) if row.shown or row.status is Status.LOWER else [FIRST_MARK]
    if row.is_typed and known.exported[-1:] == (_score(row),):
        causes = [EDITED]
    if row.paper and not row.paper.has_work:
        causes = ["nothing was submitted"]
    if row.status is Status.SAME:
        return "only the comment is new" if row.needs_comment else ""
    if row.status is Status.LOWER and not _shows(row, known.exported[-1]) and known.exported[-1] != _score(row):
        causes.append(f"the last file had {round(_in_lms(row, known.exported[-1]), 2):g}")
    if _has_late_attempt(row.paper):
        causes.append(LATE_ATTEMPT)
    return "; ".join(causes)


def _is_chosen(row: Difference, known: Row, consent: Consent) -> bool:
    paper = row.paper
    if row.key in consent.rows:
        return True
    if not paper:
        return consent.accepted.includes(row.learner, ALL)
    if paper.change.accepted == row.points != known.accepted and known.exported[-1:] != (_score(row),):
        return True
    # A mark that was typed for a learner without a submission is usually for work that came in another way.
    if row.status is Status.TYPED and not paper.change and (paper.is_stray or not paper.has_work):
        return consent.accepted.names_learner(row.learner, row.assignment)
    return consent.accepted.includes(row.learner, row.assignment)


def record(ledger: Ledger, imports: Sequence[Import]) -> None:
    """Remember what the gradebook shows, and the rows that `choose` has decided to write."""
    rows = [row for table in imports for row in table.rows if row.is_listed]
    unchosen = {(row.learner, row.assignment) for row in rows if row.is_unchosen}
    ledger.unfinished = tuple(row.key for row in rows if row.is_written)
    for row in rows:
        known = ledger.rows[row.learner][row.assignment] if row.paper else _of_total(ledger, row)
        score = _score(row)
        # The members of a group share one record, and the LMS may have an older mark for some of them.
        exported = known.exported if is_of_group(row) else _since_last_seen(row, known)
        if row.is_written or row.status is Status.SAME:
            exported = (*(one for one in exported if one != score), score)
        if not row.paper:
            ledger.totals[_student(row)] = tuple(one.points for one in exported)
            continue
        is_unchosen = (row.learner, row.assignment) in unchosen
        known = records.replace(known, exported=exported, accepted=row.paper.change.accepted, is_unchosen=is_unchosen)
        if row.status is Status.SAME:
            known = records.replace(known, causes=())
        elif row.is_written:
            known = records.replace(known, lms_text=row.shown)
        ledger.rows[row.learner][row.assignment] = known
    for table in (table for table in imports if table.skips_stale_rows):
        for row in (row for row in table.rows if row.is_written or row.status is Status.SAME):
            assert row.paper is not None
            ledger.remember_comment(row.learner, row.assignment, comments.of(row.paper))
