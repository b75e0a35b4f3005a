"""A node receives its own post as a message, like those of the others.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/base/1.py",
    (
        "        self.queue = {}  # The key is (origin, number), so a duplicate takes no extra space.",
        """\
        self.published = 0
        self.queue = {}  # The key is (origin, number), so a duplicate takes no extra space.""",
    ),
    (
        """\
        self.delivered[ctx.me] += 1
        ctx.send("app", Deliver(message.text))
        for peer in ctx.peers:
            ctx.send(peer, Post(ctx.me, self.delivered, message.text))""",
        """\
        self.published += 1
        for peer in self.delivered:
            ctx.send(peer, Post(ctx.me, {**self.delivered, ctx.me: self.published}, message.text))""",
    ),
)
