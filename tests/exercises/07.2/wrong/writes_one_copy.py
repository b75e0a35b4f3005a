"""Answers a write when its own copy is there; the others follow."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/right/asks_a_majority_twice.py",
    (
        """\
        await self.majority(Copy(message.key, version, message.value), ctx)
        ctx.reply(message, WriteOk())
""",
        """\
        ctx.reply(message, WriteOk())
        await self.majority(Copy(message.key, version, message.value), ctx)
""",
    ),
)
