"""It counts answers, and a message that comes twice counts twice."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/wrong/tells_too_soon-one_vote.py",
    ("self.promises, self.votes = {}, set()", "self.promises, self.votes = [], 0"),
    (
        """\
            self.promises[sender] = message.accepted
            if len(self.promises) == len(ctx.peers) // 2 + 1:
                _, value = max(self.promises.values()) or [None, self.waiting[0].value]
""",
        """\
            self.promises.append(message.accepted)
            if len(self.promises) == len(ctx.peers) // 2 + 1:
                _, value = max(self.promises) or [None, self.waiting[0].value]
""",
    ),
    (
        """\
            self.votes.add(sender)
            if self.votes:
""",
        """\
            self.votes += 1
            if self.votes > len(ctx.peers) / 2:
""",
    ),
)
