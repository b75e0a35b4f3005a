"""Takes a Send with an equal message for a retry, and returns the first one's offset."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/leaves_gaps.py",
    (
        """\
    async def on_send(self, message, sender, ctx):
""",
        """\
    async def on_send(self, message, sender, ctx):
        for offset, msg in self.logs.get(message.key, []):
            if msg == message.msg:
                ctx.reply(message, SendOk(offset))
                return
""",
    ),
)
