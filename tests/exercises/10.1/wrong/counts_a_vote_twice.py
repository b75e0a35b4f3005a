"""Counts votes, not voters."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    (
        'self.role, self.votes = "candidate", {ctx.me}',
        'self.role, self.votes = "candidate", 1',
    ),
    (
        """\
            self.votes.add(sender)
            if len(self.votes) > (len(ctx.peers) + 1) / 2:
""",
        """\
            self.votes += 1
            if self.votes > (len(ctx.peers) + 1) / 2:
""",
    ),
)
