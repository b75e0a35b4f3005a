"""Forgets its vote on any message of the present term, unless it campaigns or leads; so it votes twice."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    (
        "if term > self.current_term:",
        'if term > self.current_term or (term == self.current_term and self.role == "follower"):',
    ),
)
