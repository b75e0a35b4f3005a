"""Treats the renamed field as a new one with number 7, so the quantity is lost. Breaks 'old and new understand each
other'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.2/right/plain_text.py",
    ("2: i32 pieces,", "7: i32 pieces,"),
)
