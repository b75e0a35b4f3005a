"""Write the tables that show what the term's record holds: every submission, and every change of a mark."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path

from labsupport.instructor.grading import versions
from labsupport.instructor.grading.collect import Notebook, Refused
from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.instructor.grading.reports.tables import write_for_people
from labsupport.instructor.grading.results import Change
from labsupport.submissions.file_names import printable

HISTORY = "history.csv"
SUBMISSIONS = "submissions.csv"


def write(
    filed: Sequence[tuple[Assignment, Notebook | Refused]],
    unfiled: Sequence[Notebook | Refused],
    history: Sequence[Change],
    labels: Mapping[str, Mapping[str, Sequence[str]]],
    folder: Path,
) -> None:
    """Write submissions.csv and history.csv. `labels` is `Ledger.versions`."""
    prefix = f"{folder.resolve()}{os.sep}"
    rows = []
    for name, one in [*((assignment.name, one) for assignment, one in filed), *(("", one) for one in unfiled)]:
        file = one.hand_in
        time = str(file.time or ("late" if file.late else ""))
        copy = printable(file.path.removeprefix(prefix))
        label = versions.label(labels.get(file.owner.name, {}).get(one.lesson, ()), file.work) if name else ""
        rows.append([file.owner.name, name, one.name, time, file.id, file.source, copy, label])
    header = ["learner", "assignment", "file", "submitted", "id", "download", "copy", "version"]
    write_for_people(folder / SUBMISSIONS, [header, *sorted(rows)])
    write_for_people(folder / HISTORY, [Change._fields, *history])
