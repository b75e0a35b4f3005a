"""Enters a later term, and goes on to lead in it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/10.1/1.py",
    ('            self.role = "follower"\n', ""),
)
