"""Complete a ledger of format 8 or earlier, which recorded neither the feedback pages nor the tables for the LMS."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from labsupport.instructor.generated import Guard
from labsupport.instructor.grading import migration, record_paths
from labsupport.instructor.grading.reports import tables
from labsupport.instructor.grading.term import wrong_gradebooks
from labsupport.instructor.grading.term.ledger import Ledger
from labsupport.submissions import records


def adopt(ledger: Ledger, folder: Path) -> None:
    """Note the pages and the tables that the last run has left in the results folder."""
    if ledger.has_receipts:
        return
    ledger.has_receipts = True
    remarks = _remarks(migration.read_grades(folder))
    for learner, rows in ledger.rows.items():
        for name, stored in rows.items():
            row = records.replace(stored, remarks=remarks.get((learner, name), ()))
            if row.was_written and not row.is_unchosen:
                rows[name] = records.replace(row, packed=row.page, packed_with=ledger.class_list)
    outputs = Guard(folder, record_paths.OUTPUTS, folder).listed
    written = [tables.read_csv(folder / name) for name in outputs if name.startswith(("canvas_", "moodle_"))]
    ledger.tables = tuple(map(wrong_gradebooks.digest_of, written))


def _remarks(grades: Mapping[str, Any]) -> dict[tuple[str, str], tuple[str, ...]]:
    """Return the comments on each page, by learner and assignment. A page whose comments are missed is packed again."""
    found = {}
    for learner in grades.get("learners", []):
        for paper in learner["lessons"]:
            overall = [paper["comment"]] if "comment" in paper else []
            on_exercises = [f"{mark['id']}: {mark['comment']}" for mark in paper["exercises"] if "comment" in mark]
            found[learner["learner"], paper["lesson"]] = (*overall, *on_exercises)
    return found
