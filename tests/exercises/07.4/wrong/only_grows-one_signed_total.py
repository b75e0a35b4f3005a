"""Keeps one total for each node and takes the greater: the others never see it go down."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/up_and_down.py",
    (
        """\
        side = self.up if message.delta >= 0 else self.down
        side[ctx.me] = side.get(ctx.me, 0) + abs(message.delta)
""",
        """\
        self.up[ctx.me] = self.up.get(ctx.me, 0) + message.delta
""",
    ),
)
