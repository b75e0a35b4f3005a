"""Remember what an export writes, and which marks and feedback pages have arrived in the LMS.

The grader never sees an import. So a mark is *delivered* only once a gradebook has shown it, or the instructor has left
its row. Canvas adds a comment for every feedback file of every upload, so a page is *sent*, and leaves the zip file,
once a later gradebook than the one that it was packed with has found its mark delivered.
"""

from __future__ import annotations

import collections
from collections.abc import Sequence

from labsupport.instructor.grading.reports import comments, readers
from labsupport.instructor.grading.reports.differences import is_of_group
from labsupport.instructor.grading.reports.upload import Import
from labsupport.instructor.grading.results import Difference, Results, Status
from labsupport.instructor.grading.term.deliveries import (
    Consent,
    is_unchanged,
    remembered_of,
    score_of,
    since_last_seen,
    student_of,
)
from labsupport.instructor.grading.term.ledger import Ledger, Row, Score
from labsupport.submissions import records


def note_finished(ledger: Ledger, imports: Sequence[Import]) -> None:
    """Forget the rows of an interrupted export that did reach their file, which may then have been imported."""
    if ledger.unfinished:
        in_files = {row.key for table in imports for row in table.stored_rows}
        ledger.unfinished = tuple(key for key in ledger.unfinished if key not in in_files)


def record(ledger: Ledger, table: Import, consent: Consent, gradebook: str) -> None:
    """Remember what the gradebook of this name shows, and the rows that `deliveries.choose` has decided to write."""
    rows = [row for row in table.rows if row.is_listed]
    settled = {row.key for row in rows if row.is_delivered}
    unfinished = [key for key in ledger.unfinished if key not in settled]
    ledger.unfinished = tuple(dict.fromkeys([*unfinished, *(row.key for row in table.written)]))
    _note_imported_files(ledger, table)

    # The members of a group that submits under its own name have a row each, but one record.
    by_record = collections.defaultdict(list)
    for row in rows:
        if row.paper:
            by_record[row.learner].append(row)
        else:
            exported = _exported(row, remembered_of(ledger, row))
            ledger.totals[student_of(row)] = tuple(one.points for one in exported)
    for learner, own in by_record.items():
        known = _with_marks(ledger.rows[learner][table.assignment], own, gradebook)
        ledger.rows[learner][table.assignment] = _with_left(known, own, consent)

    for row in rows:
        if table.skips_stale_rows and row.paper and (row.is_written or row.status is Status.SAME):
            ledger.remember_comment(row.learner, row.assignment, comments.of(row.paper))


def _note_imported_files(ledger: Ledger, table: Import) -> None:
    """Count a whole file as delivered once the gradebook shows that it was imported.

    Otherwise the last mark of a learner who has dropped the course would wait forever.
    """
    arrived = set()
    lacking = set()
    for row in (row for row in table.rows if row.is_listed and row.paper):
        known = remembered_of(ledger, row)
        if row.status is Status.WRITTEN_BEFORE:
            lacking.add(known.written_with)
        # A 0 proves nothing, because Canvas can set it for missing work.
        elif row.status is Status.SAME and row.points and not is_unchanged(row, known.lms_text):
            arrived.add(known.written_with)
    for learner in table.absent:
        known = ledger.rows[learner].get(table.assignment, Row())
        if known.written_with and known.written_with in arrived - lacking:
            ledger.rows[learner][table.assignment] = records.replace(known, written_with="")


def _exported(row: Difference, known: Row) -> tuple[Score, ...]:
    """Return the marks that may be in the LMS after this export."""
    # The LMS may have an older mark for some members of a group.
    exported = known.exported if is_of_group(row) else since_last_seen(row, known)
    if not row.is_written and row.status is not Status.SAME:
        return exported
    score = score_of(row)
    return (*(one for one in exported if one != score), score)


def _with_marks(known: Row, rows: Sequence[Difference], gradebook: str) -> Row:
    """Return a record with the mark that its rows show or write."""
    for row in rows:
        assert row.paper is not None
        exported = _exported(row, known)
        superseded = tuple(one for one in dict.fromkeys((*known.superseded, *known.exported)) if one not in exported)
        known = records.replace(known, exported=exported, superseded=superseded, accepted=row.paper.change.accepted)
        if row.status is Status.SAME:
            known = records.replace(known, causes=())
        elif row.is_written:
            known = records.replace(known, lms_text=row.shown, written_with=gradebook)
    if all(row.is_delivered for row in rows):
        known = records.replace(known, written_with="")
    return records.replace(known, is_unchosen=any(row.is_unchosen for row in rows))


def _with_left(known: Row, rows: Sequence[Difference], consent: Consent) -> Row:
    """Return a record with the values that the instructor has left in Canvas."""
    left = {student_of(row): row.shown for row in rows if row.status is Status.LEFT}
    if left:
        return records.replace(known, left=left, left_mark=score_of(rows[0]))
    # An old gradebook shows another value without any change in Canvas.
    if known.left and (consent.is_fresh or any(row.is_written for row in rows)):
        return records.replace(known, left={}, left_mark=None)
    return known


def record_pages(ledger: Ledger, results: Results, table: Import, consent: Consent, gradebook: str) -> None:
    """Remember the pages that an export packs for Canvas, and those that are sent. `record` must come first."""
    exported = collections.defaultdict(list)
    for row in table.rows:
        if row.is_listed and row.paper and not _waits_for_mark(remembered_of(ledger, row), score_of(row)):
            exported[row.learner].append(row)
    for lesson in (one for one in results.lessons if one.name == table.assignment):
        # A group has one page, which changes with the result of any member.
        for _, members in readers.of(results, lesson):
            rows = [row for learner, _ in members for row in exported[learner.name]]
            known = {learner.name: ledger.rows[learner.name][lesson.name] for learner, _ in members}
            is_new = any(one.packed != one.page for name, one in known.items() if one.packed or exported[name])
            for row in rows:
                row.has_new_page |= is_new or consent.packs_all
            for name, one in known.items():
                if rows and is_new:
                    ledger.rows[name][lesson.name] = records.replace(one, packed=one.page, packed_with=gradebook)
                # With the same gradebook, the instructor may be repeating an export whose files are still unused.
                elif rows and all(row.is_delivered for row in rows) and one.packed_with != gradebook:
                    ledger.rows[name][lesson.name] = records.replace(one, packed=one.page, packed_with="")


def _waits_for_mark(known: Row, score: Score) -> bool:
    """Return whether a page would state another mark than the LMS has been given."""
    return known.is_unchosen or (bool(known.exported) and not known.is_exported(score))


def withheld_pages(results: Results, ledger: Ledger, imports: Sequence[Import]) -> frozenset[tuple[str, str]]:
    """Return the learner and the assignment of each page that waits for its mark, or for another gradebook."""
    withheld = {(learner, table.assignment) for table in imports for learner in table.absent}
    for learner, paper in results.all_papers:
        name = paper.lesson.name
        if _waits_for_mark(ledger.rows[learner.name][name], Score(paper.exported_points, paper.lesson.points)):
            withheld.add((learner.name, name))
    return frozenset(withheld)


def sent_pages(results: Results, ledger: Ledger) -> frozenset[tuple[str, str]]:
    """Return the learner and the assignment of each page that has been sent, and has not changed since."""
    sent = set()
    for learner, paper in results.all_papers:
        known = ledger.rows[learner.name][paper.lesson.name]
        if known.packed and not known.packed_with and known.packed == known.page:
            sent.add((learner.name, paper.lesson.name))
    return frozenset(sent)
