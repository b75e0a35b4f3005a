"""Begins a new term for its first campaign only."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/10.1/1.py",
    (
        "self.change_term(self.term + 1, ctx.me, ctx)",
        "self.change_term(self.term if self.vote == ctx.me else self.term + 1, ctx.me, ctx)",
    ),
)
