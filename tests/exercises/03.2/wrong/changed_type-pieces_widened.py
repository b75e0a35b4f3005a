"""Widens pieces to i64, so the other version skips it. Breaks 'old and new understand each other'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.2/right/plain_text.py",
    ("2: i32 pieces,", "2: i64 pieces,"),
)
