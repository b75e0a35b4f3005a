"""Sends nothing to a suspected peer. Breaks "whatever you think of it"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    (
        """\
            ctx.send(peer, Heartbeat(self.count, ctx.now()))
""",
        """\
            if peer not in self.suspected:
                ctx.send(peer, Heartbeat(self.count, ctx.now()))
""",
    ),
)
