"""A post also depends on the posts that its origin holds back.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/base/1.py",
    (
        """\
        for peer in ctx.peers:
            ctx.send(peer, Post(ctx.me, self.delivered, message.text))
""",
        """\
        clock = dict(self.delivered)
        for origin, number in self.queue:
            clock[origin] = max(clock[origin], number)
        for peer in ctx.peers:
            ctx.send(peer, Post(ctx.me, clock, message.text))
""",
    ),
)
