"""Enters a later term, and goes on to lead in it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    ('            self.role = "follower"\n', ""),
)
