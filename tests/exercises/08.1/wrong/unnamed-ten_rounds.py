"""Starts over at most ten times after it has lost the lock."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.1/right/one_script.py",
    ("while True:", "for _ in range(10):"),
)
