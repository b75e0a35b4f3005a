"""A write counts on from the node's own copy without asking: a node that is behind writes a version that loses."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/base/1.py",
    (
        """\
        newest = await self.newest(message.key, ctx)
        number = [newest.number[0] + 1, ctx.me, ctx.random.random()]
""",
        """\
        number = [self.mine(message.key)[0][0] + 1, ctx.me, ctx.random.random()]
""",
    ),
)
