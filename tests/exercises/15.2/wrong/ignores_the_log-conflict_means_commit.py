"""Assumes that a row which appears during its insert is the coordinator's commit."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/right/catches_unique_violation.py",
    ("continue", 'return "commit"'),
)
