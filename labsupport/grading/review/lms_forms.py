"""Store the answer to the review's question about a deadline on which Moodle and term.toml disagree."""

from __future__ import annotations

from labsupport.errors import LearnerError
from labsupport.grading.review.desk import Desk


def settle_deadline(desk: Desk, assignment: str, key: str, text: str) -> str:
    """Store the answer to an assignment's question about its deadline in term.toml, and return a confirmation."""
    if key not in ("due", "lms_time_zone", "keep_due") or not text.strip():
        raise LearnerError("The field is empty.", do="fill it in, or choose another answer")
    desk.term.set_rule(assignment, key, True if key == "keep_due" else text.strip())
    desk.has_unexported = True
    return f"Saved as {key} under [assignments.{assignment}] in term.toml."
