"""Counts its own vote twice: in the set, and beside it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    (
        "if len(self.votes) > (len(ctx.peers) + 1) / 2:",
        "if len(self.votes) + 1 > (len(ctx.peers) + 1) / 2:",
    ),
)
