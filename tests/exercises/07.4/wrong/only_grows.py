"""What is taken away is added to the same total."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/base/1.py",
    (
        """\
        mine = self.up if message.delta > 0 else self.down
        mine[ctx.me] = mine.get(ctx.me, 0) + abs(message.delta)
""",
        """\
        mine = self.up
        mine[ctx.me] = mine.get(ctx.me, 0) + message.delta
""",
    ),
)
