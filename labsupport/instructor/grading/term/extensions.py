"""Find the extensions that Moodle's grading worksheets state, and note them in the learners' folders."""

from __future__ import annotations

import contextlib
from collections.abc import Iterable, Mapping, Sequence

from labsupport.instructor.grading import dates
from labsupport.instructor.grading.gradebook import Filed, Folder
from labsupport.instructor.grading.intake.lms_names import System
from labsupport.instructor.grading.intake.roster import Roster
from labsupport.instructor.grading.intake.submissions import Owner, by_key
from labsupport.instructor.grading.policy.rules import Assignment, Policy
from labsupport.instructor.grading.term import deadlines
from labsupport.instructor.grading.term.class_lists import ClassLists
from labsupport.instructor.grading.term.downloads import Download


def note(filed: Filed, downloads: Iterable[Download], lists: ClassLists, policy: Policy) -> list[deadlines.Question]:
    """Give each learner the extension in the assignment's latest worksheet that lists the learner.

    Return the questions about the deadlines that each assignment's latest worksheet contradicts.
    """
    questions = []
    owners = by_key(filed.owners)
    passed_with = {one.id: one.worksheets for one in downloads}
    dated = [(one, own, _worksheets(own, passed_with, lists)) for one, own in filed.folders if one.rules.due]
    for assignment, folders, names in dated:
        # A project's download can count for several milestones, but its extensions were granted for one of them.
        milestones = [(one, theirs) for one, _, theirs in dated if one.parts.keys() & assignment.parts.keys()]
        sheets = [
            lists[name]
            for name in names
            if _is_for(assignment, lists[name], [one for one, theirs in milestones if name in theirs], policy)
        ]
        questions += [deadlines.question(sheet, assignment, policy) for sheet in sheets[-1:]]
        stated = {
            owners[entry.key]: (sheet.extensions(entry), zone)
            for sheet in sheets
            for zone in [deadlines.zone_of(sheet, assignment, policy)]
            for entry in sheet.entries
            if entry.key in owners
        }
        for owner, (texts, zone) in stated.items():
            for text in texts:
                folder = folders.setdefault(owner, Folder())
                try:
                    folder.extensions.append(dates.moment(text, zone, policy.date_order))
                except ValueError as error:
                    folder.unread_extension = f"Moodle's extension {text!r} {error}"
    return list(filter(None, questions))


def _is_for(assignment: Assignment, sheet: Roster, candidates: Sequence[Assignment], policy: Policy) -> bool:
    """Return whether the assignment's deadline is the one nearest to a worksheet's median time of submission."""
    if len(candidates) == 1:
        return True
    times = []
    for text in filter(None, map(sheet.submitted, sheet.entries)):
        with contextlib.suppress(ValueError):
            times.append(dates.moment(text, policy.zone_of_lms(assignment), policy.date_order))
    if not times:
        return True
    median = sorted(times)[(len(times) - 1) // 2]
    dues = [one.rules.due for one in candidates if one.rules.due]
    return assignment.rules.due == min(dues, key=lambda due: abs(due - median))


def _worksheets(
    folders: Mapping[Owner, Folder], passed_with: Mapping[str, Iterable[str]], lists: ClassLists
) -> list[str]:
    """Return an assignment's worksheets, the latest last. Participant numbers identify them, which groups lack."""
    files = [file for folder in folders.values() for file in folder.in_place]
    individual = [file for file in files if file.system is System.MOODLE and not file.is_shared]
    numbers = {(file.owner.key, file.lms.id) for file in individual if file.lms}
    beside = {name for file in files for name in passed_with.get(file.source, ())}
    numbers = numbers or {(entry.key, entry.id) for name in beside for entry in lists[name].entries}
    names = [name for name in lists.history if lists[name].worksheet]
    return [name for name in names if any((entry.key, entry.id) in numbers for entry in lists[name].entries)]
