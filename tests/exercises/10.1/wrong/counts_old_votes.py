"""Counts every vote that comes while it is a candidate."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    (
        'if message.vote_granted and message.term == self.current_term and self.role == "candidate":',
        'if message.vote_granted and self.role == "candidate":',
    ),
)
