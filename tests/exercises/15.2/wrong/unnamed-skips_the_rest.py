"""Skips the rest of a server after another process has finished one transaction.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/right/insert_then_read.py",
    ("pass", "break"),
)
