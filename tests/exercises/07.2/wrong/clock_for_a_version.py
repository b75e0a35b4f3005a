"""The time of the write is its version."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/right/asks_a_majority_twice.py",
    (
        """\
        copy = await self.newest(message.key, ctx)
        version = [copy.version[0] + 1, ctx.random.random()]
""",
        """\
        version = [ctx.now(), ctx.random.random()]
""",
    ),
)
