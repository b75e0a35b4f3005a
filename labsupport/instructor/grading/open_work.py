"""Find the assignments that can still earn points, so that ``release`` does not hand out their solutions."""

from __future__ import annotations

import datetime
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path

from labsupport.errors import LearnerError
from labsupport.instructor.grading import collect, grade, migration, record_paths
from labsupport.instructor.grading.execution.pool import Pool
from labsupport.instructor.grading.gradebook import Filed
from labsupport.instructor.grading.intake import instructor
from labsupport.instructor.grading.options import Options
from labsupport.instructor.grading.policy.file import FILE_NAME, PolicyFile
from labsupport.instructor.grading.policy.rules import Assignment, Policy
from labsupport.instructor.grading.term.downloads import Downloads
from labsupport.instructor.grading.term.record import Term
from labsupport.lessons import catalogue
from labsupport.submissions.file_names import printable

TIME = "%Y-%m-%d %H:%M %Z"
OVERRIDE = "add --despite-late-work to hand out the solutions anyway"
Extension = datetime.datetime | datetime.timedelta | None


def require_closed(
    term_file: Path,
    named: frozenset[str],
    despite_late_work: bool,
    now: datetime.datetime,
    earlier: Collection[str] = (),
) -> set[str]:
    """Return the IDs of the term's exercises that are not due yet.

    That includes an assignment without a `due`, because a new term's file starts without dates.

    Raises:
        LearnerError: One of the `named` exercises is not due yet, or its late work still counts. Without a `cutoff`,
            only the instructor knows that, so they must say so unless the solutions are among the `earlier` ones.
    """
    policy = PolicyFile(term_file.parent, term_file.name).policy({one.number: one for one in catalogue.assignable()})
    chosen = [one for one in policy.assignments if one.ids & named]
    coming = [one for one in policy.assignments if not one.rules.due or now <= one.rules.due + one.rules.grace]
    for one in chosen:
        if not one.rules.due:
            raise LearnerError(
                f"{one.name} has no deadline, so the edition was not written.",
                do=f"check the assignment's name, or set its `due` in {term_file}",
            )
        if one in coming:
            raise LearnerError(
                f"{one.name} is open until {one.rules.due + one.rules.grace:{TIME}}, so the edition was not written.",
                do=f"check the assignment's name and its `due` in {term_file}, or run the command after that time",
            )
    if chosen and not despite_late_work:
        ends = [
            (deadline + max(one.rules.grace, one.rules.cutoff or datetime.timedelta()), one.name, whose)
            for one, whose, extension in _extensions(term_file, policy, chosen)
            if (deadline := one.rules.deadline(extension))
        ]
        if ends and now <= max(ends)[0]:
            end, name, whose = max(ends)
            raise LearnerError(
                f"Late work for {name} can earn points until {end:{TIME}}, so the edition was not written.",
                cause=f"{printable(whose)} has an extension" if whose else f"the `cutoff` in {term_file} allows it",
                do=f"run the command after that time, or {OVERRIDE}",
            )
        new = named.difference(earlier)
        if endless := [one.name for one in chosen if one.rules.cutoff is None and one.ids & new]:
            raise LearnerError(
                f"Late work for {', '.join(endless)} may still earn points, so the edition was not written.",
                cause=f"{term_file} sets no `cutoff`, and this command cannot see the dates in your LMS",
                do="once you accept no more late work, add --despite-late-work",
            )
    return {exercise for one in coming for exercise in one.ids}


def _extensions(
    term_file: Path, policy: Policy, chosen: Sequence[Assignment]
) -> Iterator[tuple[Assignment, str, Extension]]:
    """Yield each assignment without an extension, and then with each learner's from changes.csv or Moodle."""
    yield from ((one, "", None) for one in chosen)
    if term_file.name != FILE_NAME:
        return  # It is not the policy of a results folder.
    out = term_file.parent
    table = out / policy.changes if policy.changes else None
    changes = instructor.read_changes(out, table, policy, catalogue.assignable())
    folders = {one.name: own for one, own in _filed(out).folders} if (out / record_paths.LEDGER).is_file() else {}
    for one in chosen:
        for name, extension in changes.extensions({"", one.name, *one.parts, *map(catalogue.name_of, one.parts)}):
            yield one, name, extension
        for owner, folder in folders.get(one.name, {}).items():
            if folder.unread_extension:
                raise LearnerError(
                    printable(f"{owner.name} may still work on {one.name}: {folder.unread_extension}."),
                    do=f"look the date up in Moodle, and {OVERRIDE}",
                )
            yield from ((one, owner.name, extension) for extension in folder.extensions)


def _filed(out: Path) -> Filed:
    """Read the term's record, which tells to which assignment each Moodle worksheet belongs. No answer is run."""
    course = grade.load_course(out, (), has_extra=True)  # Only --extra may add lessons to an edition.
    with migration.opened(out) as journal, Downloads(out) as downloads, Pool(course.settings, 0) as pool:
        term = Term(out, Options(), course.lessons, journal, downloads)
        term.add(())
        files = collect.Files(pool, journal, course.pristine.values(), course.fingerprint, downloads.digests())
        return term.read(files, ())
