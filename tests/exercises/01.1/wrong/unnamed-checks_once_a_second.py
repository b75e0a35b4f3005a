"""Looks at the silences only on every tenth beat. Breaks "a silent peer is suspected within 1 s"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    (
        """\
            ctx.send(peer, Heartbeat(self.count, ctx.now()))
""",
        """\
            ctx.send(peer, Heartbeat(self.count, ctx.now()))
            if self.count % 10:
                continue
""",
    ),
)
