"""Ignores a write that arrives right after another one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/right/asks_a_majority_twice.py",
    (
        """\
    async def on_write(self, message, sender, ctx):
""",
        """\
    async def on_write(self, message, sender, ctx):
        if ctx.now() < getattr(self, "busy_until", ctx.now()):
            return
        self.busy_until = ctx.now() + 0.05
""",
    ),
)
