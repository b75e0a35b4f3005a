"""Answers Send at once and copies in the background (acks=1): a promised message dies with n1."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    (
        """\
            await self.replicate(message.key, [offset, message.msg], ctx)
            while self.safe.get(message.key, 0) <= offset:
                await ctx.sleep(0.02)
""",
        """\
            ctx.spawn(self.replicate(message.key, [offset, message.msg], ctx))
""",
    ),
)
