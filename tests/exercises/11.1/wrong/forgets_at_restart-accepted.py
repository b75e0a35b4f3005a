"""Only the promise is saved."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/wrong/tells_too_soon-one_vote.py",
    ("ctx.save(promised=self.promised, accepted=self.accepted)", "ctx.save(promised=self.promised)"),
    ("if self.votes:", "if len(self.votes) > len(ctx.peers) / 2:"),
)
