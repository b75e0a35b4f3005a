"""Reads what it has itself."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/right/asks_a_majority_twice.py",
    (
        """\
        copy = await self.newest(message.key, ctx)
        await self.majority(copy, ctx)
        ctx.reply(message, ReadOk(copy.value))
""",
        """\
        ctx.reply(message, ReadOk(self.copies.get(message.key, ([0, 0], None))[1]))
""",
    ),
)
