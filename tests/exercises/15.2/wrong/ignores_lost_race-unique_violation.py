"""Assumes that its abort has won after a unique violation.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/right/catches_unique_violation.py",
    ("continue", 'return "abort"'),
)
