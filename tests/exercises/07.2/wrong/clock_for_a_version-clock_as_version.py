"""Takes the node's clock as the version: a later write through a slow clock is acknowledged and lost."""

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
        number = [1, ctx.now(), ctx.me, ctx.random.random()]
""",
    ),
)
