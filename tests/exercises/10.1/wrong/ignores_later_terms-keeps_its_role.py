"""Enters a later term but keeps its role: an old leader leads a term in which nobody chose it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    ('            self.role = "follower"\n', ""),
)
