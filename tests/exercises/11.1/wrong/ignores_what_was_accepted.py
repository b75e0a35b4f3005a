"""A proposer always proposes its own value."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/wrong/tells_too_soon-one_vote.py",
    ("_, value = max(self.promises.values()) or [None, self.waiting[0].value]", "value = self.waiting[0].value"),
    ("if self.votes:", "if len(self.votes) > len(ctx.peers) / 2:"),
)
