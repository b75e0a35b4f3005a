"""Accepting raises its promise in memory, and not on the disk."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/wrong/tells_too_soon-one_vote.py",
    (
        'self.promised, self.accepted = ctx.load("promised", [0, ""]), ctx.load("accepted", [])',
        'self.promised, self.accepted = (ctx.load("promised", [0, ""]), ctx.load("accepted", []))',
    ),
    ("self.promises, self.votes = {}, set()", "self.promises, self.votes = ({}, set())"),
    (
        """\
            self.promised, self.accepted = message.ballot, [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
""",
        """\
            self.promised, self.accepted = (message.ballot, [message.ballot, message.value])
            ctx.save(accepted=self.accepted)
""",
    ),
    ("if self.votes:", "if len(self.votes) > len(ctx.peers) / 2:"),
)
