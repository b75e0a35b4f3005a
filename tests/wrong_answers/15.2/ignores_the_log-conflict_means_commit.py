"""Assumes that a row which appears during its insert is the coordinator's commit."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/15.2/catches_unique_violation.py",
    ("continue", 'return "commit"'),
)
