"""Tells its totals only for two seconds after an Add: after a longer partition the others stay behind."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/up_and_down.py",
    (
        """\
        self.up, self.down = {}, {}
""",
        """\
        self.up, self.down = {}, {}
        self.left = 0
""",
    ),
    (
        """\
        self.tell(ctx)
""",
        """\
        if self.left > 0:
            self.left -= 1
            self.tell(ctx)
""",
    ),
    (
        """\
        side[ctx.me] = side.get(ctx.me, 0) + abs(message.delta)
""",
        """\
        side[ctx.me] = side.get(ctx.me, 0) + abs(message.delta)
        self.left = 10
""",
    ),
)
