"""Counts every vote that comes while a client waits, also one for an earlier ballot."""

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
        "self.promised, self.accepted = message.ballot, [message.ballot, message.value]",
        "self.promised, self.accepted = (message.ballot, [message.ballot, message.value])",
    ),
    (
        """\
        if self.waiting and message.ballot == self.ballot:
            self.votes.add(sender)
            if self.votes:
""",
        """\
        if self.waiting or message.ballot == self.ballot:
            self.votes.add(sender)
            if len(self.votes) > len(ctx.peers) / 2:
""",
    ),
)
