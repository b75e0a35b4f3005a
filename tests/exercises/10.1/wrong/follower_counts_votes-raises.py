"""Counts votes whether it has asked or not: one that comes after a crash finds nothing to be counted in."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    (
        'if message.vote_granted and message.term == self.current_term and self.role == "candidate":',
        "if message.vote_granted and message.term == self.current_term:",
    ),
)
