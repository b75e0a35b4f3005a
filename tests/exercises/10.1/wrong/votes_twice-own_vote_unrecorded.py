"""Counts its own vote but records none: a candidate also votes for a rival, and both may lead the term."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    (
        "self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)",
        "self.set_term_and_vote(self.current_term + 1, None, ctx)",
    ),
)
