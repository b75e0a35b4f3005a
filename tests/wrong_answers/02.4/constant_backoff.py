"""Waits a random time from the same range before each attempt."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/02.4/1.py",
    ("            longest *= 2\n", ""),
)
