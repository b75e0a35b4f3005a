"""Begins a new term for its first campaign only."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    (
        "self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)",
        "self.set_term_and_vote(self.current_term if self.voted_for == ctx.me else self.current_term + 1, ctx.me, ctx)",
    ),
)
