"""Refuse a file that was passed for the term's gradebook by mistake, before it changes the class or the exports."""

from __future__ import annotations

import os
from pathlib import Path

from labsupport.errors import LearnerError
from labsupport.instructor.generated import digest_of
from labsupport.instructor.grading.gradebook import Filed
from labsupport.instructor.grading.term.class_lists import ClassLists
from labsupport.instructor.grading.term.ledger import Ledger

DOWNLOAD = "download Canvas's gradebook, or the assignment's grading worksheet from Moodle, and use that file"


def refuse_own_table(path: Path, ledger: Ledger) -> None:
    """Raise `LearnerError` for a table that an export has written, whose marks would all count as delivered."""
    if os.path.isfile(path) and os.access(path, os.R_OK) and digest_of(path) in ledger.tables:
        raise LearnerError(
            f"{path.name} is a file that the grader wrote for you to import, and not a gradebook.", do=DOWNLOAD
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
