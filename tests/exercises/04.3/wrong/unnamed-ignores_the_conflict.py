"""Skips the booking when somebody has written in between, such as a killed process whose last write is late."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/base/1.py",
    ("                continue\n", "                break\n"),
)
