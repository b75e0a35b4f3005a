"""Delay a fetch until no write waits, so that every fill has a lease."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        "    def on_fetch(self, message, sender, ctx):",
        """\
    async def on_fetch(self, message, sender, ctx):
        while self.writers[message.key]:
            await ctx.sleep(0.02)""",
    ),
)
