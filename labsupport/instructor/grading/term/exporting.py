"""Plan one export: the rows that each LMS gets, and the decided marks that are still missing there afterward."""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Mapping, Sequence
from pathlib import Path

from labsupport.instructor.grading.intake.lms_names import System
from labsupport.instructor.grading.reports import canvas, moodle, tables
from labsupport.instructor.grading.reports.upload import Import, named, some
from labsupport.instructor.grading.results import Change, Learner, Paper, Results, Status
from labsupport.instructor.grading.term import deliveries, receipts, wrong_gradebooks
from labsupport.instructor.grading.term.class_lists import ClassLists
from labsupport.instructor.grading.term.deliveries import Consent
from labsupport.instructor.grading.term.ledger import Ledger, Score
from labsupport.submissions import records
from labsupport.submissions.reasons import Kind, Reason

SAME_FILE = (
    "This gradebook shows the same marks as one that you gave earlier. That is fine if you have just downloaded it. "
    "Otherwise, download it again."
)
WRITTEN_BEFORE = (
    "An earlier {file} had these marks, but the gradebook lacks them: {names}. If you downloaded it after your last "
    "import, pass --repeat to write them again."
)
UNLISTED = "The gradebook does not list these learners, so their marks for {name} were not exported: {names}."


def system_of(results: Results, lists: ClassLists) -> str:
    """Return "Canvas" or "Moodle" if the class lists or the submissions come from there, and otherwise ""."""
    systems = {file.system for _, paper in results.all_papers for file in paper.files}
    if lists.canvas or (System.CANVAS in systems and not lists.current.worksheet):
        return "Canvas"
    return "Moodle" if lists.current.worksheet or System.MOODLE in systems else ""


def planned(
    results: Results,
    ledger: Ledger,
    lists: ClassLists,
    sheets: Mapping[str, moodle.Sheet],
    comments: moodle.KnownComments,
    consent: Consent | None,
    out: Path,
) -> tuple[Results, list[Import]]:
    """Choose the rows, and note them in `ledger`. Return `results` with the comparison, and the files.

    Args:
        consent: What the instructor has chosen, or None if they have given no class list for this run.
        out: The results folder, which has the files of earlier exports.
    """
    roster = lists.current
    is_given = consent is not None and bool(roster.is_canvas or roster.worksheet)
    plans = [moodle.upload(results, sheets, roster if is_given and roster.worksheet else None, comments)]
    if gradebooks := lists.canvas:  # After a plain class list, the earlier gradebook shows whether its files are right.
        plans.append(canvas.upload(results, gradebooks, is_given))
    imports = []
    for table in (table for plan in plans for table in plan.imports):
        imports.append(dataclasses.replace(table, stored=tables.read_csv(out / table.file)))
    given = [table for table in imports if table.is_given]
    receipts.note_finished(ledger, imports)
    if consent:
        deliveries.choose(ledger, given, consent)
        for table in given:
            receipts.record(ledger, table, consent, lists.name)
            if roster.is_canvas:  # Moodle replaces an earlier feedback file, so it gets every page again.
                receipts.record_pages(ledger, results, table, consent, lists.name)
    written = [wrong_gradebooks.digest_of(table.render(table.written)) for table in given if table.written]
    ledger.tables = tuple(dict.fromkeys([*ledger.tables, *written]))
    reminders = [SAME_FILE] if is_given and roster.is_canvas and lists.is_repeated else []
    for table in given:
        if names := [row.person for row in table.rows if row.status is Status.WRITTEN_BEFORE and not row.is_written]:
            reminders.append(WRITTEN_BEFORE.format(file=table.file, names=some(names)))
    system = system_of(results, lists)
    reported = plans if is_given else []
    refused = {mark for plan in reported for mark in plan.refused}
    if system:
        reminders += _missing(results, ledger, given, refused, system)
        reminders += _unconfirmed(results, ledger, imports, system)
    packs_all = is_given and consent is not None and consent.packs_all
    results = dataclasses.replace(
        results,
        problems=(*results.problems, *(line for plan in reported for line in plan.warnings)),
        unresolved=(*results.unresolved, *(line for plan in reported for line in plan.unresolved)),
        system=system,
        differences=tuple(row for table in given for row in table.rows if row.is_listed),
        withheld_pages=receipts.withheld_pages(results, ledger, imports),
        sent_pages=frozenset() if packs_all else receipts.sent_pages(results, ledger),
        reminders=tuple(reminders),
    )
    return results, imports


def _final(results: Results) -> list[tuple[Learner, Paper]]:
    return [(learner, paper) for learner, paper in results.all_papers if paper.is_final]


def _missing(
    results: Results, ledger: Ledger, given: Sequence[Import], refused: set[tuple[str, str]], system: str
) -> list[str]:
    """Name the marks that have changed since their last export, and that this one has no row for."""
    compared = refused | {(row.learner, row.assignment) for table in given for row in table.rows if row.is_listed}
    names = collections.defaultdict(list)
    for learner, paper in _final(results):
        assignment = paper.lesson
        row = ledger.rows[learner.name][assignment.name]
        is_exported = row.is_exported(Score(paper.exported_points, assignment.points))
        if system == "Moodle" and row.comments and row.comments[-1].points is not None:
            is_exported &= row.comments[-1].words == tuple(paper.comments)
        # Moodle has no worksheet for an exam.
        is_wanted = assignment.is_assigned and bool(assignment.exercises or system == "Canvas")
        if is_wanted and not is_exported and (learner.name, assignment.name) not in compared:
            names[assignment.name].append(learner.name)
    covered = {table.assignment for table in given}
    lines = [UNLISTED.format(name=named(one), names=some(own)) for one, own in names.items() if one in covered]
    if others := {name: len(own) for name, own in names.items() if name not in covered}:
        count = sum(others.values())
        marks = "1 mark has" if count == 1 else f"{count} marks have"
        source = "gradebook" if system == "Canvas" else "grading worksheet for each assignment"
        lines.append(Reason(Kind.UNEXPORTED, marks=marks, names=", ".join(others), source=source))
    return lines


def _unconfirmed(results: Results, ledger: Ledger, imports: Sequence[Import], system: str) -> list[str]:
    """Name the exported marks that are not delivered, and that neither a file nor a row of this export accounts for."""
    accounted_for: set[tuple[str, str]] = set()
    for table in imports:
        compared = [row for row in table.rows if table.is_given and row.is_listed]
        in_file = table.stored_rows if table.keeps_file else []
        accounted_for.update((row.learner, row.assignment) for row in (*compared, *in_file))
    names = collections.defaultdict(list)
    for learner, paper in _final(results):
        assignment = paper.lesson
        row = ledger.rows[learner.name][assignment.name]
        is_on_its_way = row.written_with and row.is_exported(Score(paper.exported_points, assignment.points))
        if is_on_its_way and (learner.name, assignment.name) not in accounted_for:
            names[assignment.name].append(learner.name)
    source = "gradebook" if system == "Canvas" else "worksheet"
    return [Reason(Kind.UNCONFIRMED, name=named(one), names=some(own), source=source) for one, own in names.items()]


def fallen(results: Results, ledger: Ledger) -> tuple[Change, ...]:
    """Return the marks that are lower than in an earlier grades.csv, and start a new comparison in `ledger`."""
    found = []
    for learner, paper in _final(results):
        name = paper.lesson.name
        row = ledger.rows[learner.name][name]
        if paper.exported_points < row.reported:
            before = f"{row.reported:g}"
            found.append(
                Change("", learner.name, name, before, f"{paper.exported_points:g}", "; ".join(row.causes[-1:]))
            )
            ledger.rows[learner.name][name] = records.replace(row, reported=paper.exported_points)
    return tuple(found)
