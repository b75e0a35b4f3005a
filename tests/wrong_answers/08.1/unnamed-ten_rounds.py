"""Starts over at most ten times after it has lost the lock."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/08.1/one_script.py",
    ("while True:", "for _ in range(10):"),
)
