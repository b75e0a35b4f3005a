"""A read answers from the node's own copy: a node that has missed a write tells the old value."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/base/1.py",
    (
        """\
    async def on_read(self, message, sender, ctx):
        newest = await self.newest(message.key, ctx)
        await self.majority(Version(message.key, newest.number, newest.value), ctx)
        ctx.reply(message, ReadOk(newest.value))
""",
        """\
    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.mine(message.key)[1]))
""",
    ),
)
