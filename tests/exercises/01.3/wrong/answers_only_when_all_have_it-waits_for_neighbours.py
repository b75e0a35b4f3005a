"""Says BroadcastOk only when all neighbours have the value. Breaks "within 1 s, even in a partition"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    (
        """\
    def on_broadcast(self, message, sender, ctx):
        self.learn([message.message], ctx)
""",
        """\
    async def on_broadcast(self, message, sender, ctx):
        self.learn([message.message], ctx)
        while any(message.message not in self.has[peer] for peer in self.neighbours):
            await ctx.sleep(0.05)
""",
    ),
)
