"""Word the rows of an export, for the terminal and for the Export page alike."""

from __future__ import annotations

from collections.abc import Sequence

from labsupport.instructor.grading.results import Difference, Results, Status


def by_assignment(results: Results) -> dict[str, list[Difference]]:
    """Return the rows that differ from the gradebook and are not left. Those that need a choice come first."""
    found: dict[str, list[Difference]] = {}
    for row in results.differences:
        if not row.is_delivered or row.is_written:
            found.setdefault(row.assignment, []).append(row)
    return {name: sorted(rows, key=_urgency) for name, rows in found.items()}


def _urgency(row: Difference) -> tuple[bool, bool]:
    return not row.is_unchosen, not row.may_be_penalty


def left(results: Results) -> list[Difference]:
    """Return the rows that the instructor has left as they are in Canvas."""
    return [row for row in results.differences if row.status is Status.LEFT]


def possible_penalties(results: Results) -> list[Difference]:
    """Return the rows that the Export page leaves with one button."""
    return [row for row in results.differences if row.may_be_penalty and not row.is_written]


def is_of_group(row: Difference) -> bool:
    """Return whether the mark in a member's row is recorded under the name of a group."""
    files = row.paper.files if row.paper else ()
    return any(file.owner.is_group and file.owner.name == row.learner for file in files)


def heading(rows: Sequence[Difference], system: str) -> str:
    """Return the title of one assignment's rows."""
    noun = "mark" if rows[0].paper else "total"
    count = f"1 {noun} differs" if len(rows) == 1 else f"{len(rows)} {noun}s differ"
    return f"{rows[0].assignment if rows[0].paper else 'Term total'}: {count} from {system}"


def present(row: Difference, system: str) -> str:
    """Return what the LMS has now."""
    return f"{row.shown}, set in {system}" if row.is_typed else row.shown or "–"


def action(row: Difference, system: str) -> str:
    """Return whether a row is exported, and if it is not, why."""
    if row.status is Status.WRITTEN_BEFORE and system == "Canvas":  # Moodle skips a stale row itself.
        return f"{'Yes' if row.is_written else 'No'}: written before"
    if row.is_written:
        return "Yes"
    if row.is_unchosen or row.may_be_penalty:
        return "No: lower" if row.status is Status.LOWER else "No: it would replace that mark"
    return "Recomputed after your choice on its marks"
