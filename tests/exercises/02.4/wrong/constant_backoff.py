"""Waits a random time from the same range before each attempt."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/base/1.py",
    ("            longest *= 2\n", ""),
)
