"""Keep the participants of an anonymous Moodle assignment apart from the class, until their names are revealed.

A participant has a mark for that assignment alone, and no term total. The class gets no mark for it.
`intake.people` merges the two when a worksheet with names arrives.
"""

from __future__ import annotations

import dataclasses

from labsupport.instructor.grading.gradebook import Filed, Folder
from labsupport.instructor.grading.intake.submissions import Owner, by_key
from labsupport.instructor.grading.results import Results, Total
from labsupport.instructor.grading.term.class_lists import ClassLists

REVEAL = (
    "The submissions for {name} are anonymous, so their marks count in no learner's total yet. After you reveal the "
    "names in Moodle, download the assignment's grading worksheet again and pass it with --class."
)


def is_anonymous(owner: Owner) -> bool:
    """Return whether a learner is known only by a participant number."""
    return bool(owner.key) and owner.listed[0].is_anonymous


def kept_apart(filed: Filed, lists: ClassLists) -> Filed:
    """Return `filed`, in which each anonymous assignment expects its own participants instead of the class."""
    participants = by_key(filter(is_anonymous, filed.owners))
    if not participants:
        return filed
    expected = [owner for owner in filed.expected if not is_anonymous(owner)]
    names = []
    for assignment, folders in filed.folders:
        keys = {owner.key for owner, folder in folders.items() if any(file.lms for file in folder.in_place)}
        if keys & participants.keys() and keys <= {*participants, ""}:
            names.append(assignment.name)
            sheets = [lists[name] for name in lists.history if any(one.key in keys for one in lists[name].entries)]
            for entry in sheets[-1].entries:
                if entry.key in participants:
                    folders.setdefault(participants[entry.key], Folder()).is_kept = True
    return dataclasses.replace(
        filed,
        expected=expected,
        former=list(dict.fromkeys([*filed.former, *participants.values()])),
        without_zeros={*filed.without_zeros, *names},
        warnings=[*filed.warnings, *(REVEAL.format(name=name) for name in names)],
    )


def without_totals(results: Results) -> Results:
    """Return `results`, in which the anonymous participants have no term total."""
    learners = [dataclasses.replace(one, total=Total()) if one.is_anonymous else one for one in results.learners]
    return dataclasses.replace(results, learners=tuple(learners))
