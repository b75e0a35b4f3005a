"""It waits for the promises of all nodes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/wrong/tells_too_soon-one_vote.py",
    ("if len(self.promises) == len(ctx.peers) // 2 + 1:", "if len(self.promises) == len(ctx.peers) + 1:"),
    ("if self.votes:", "if len(self.votes) > len(ctx.peers) / 2:"),
)
