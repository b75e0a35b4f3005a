"""Answers the client, then tells the other node, once."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/05.3/1.py",
    (
        """\
        await self.copied(Copy(message.key, record), ctx)
        ctx.reply(message, SendOk(record[0]))
""",
        """\
        ctx.reply(message, SendOk(record[0]))
        ctx.send("n2", Copy(message.key, record))
""",
    ),
    (
        """\
            ctx.save(logs=self.logs)
""",
        """\
            ctx.save(logs=self.logs)

    def on_copy_ok(self, message, sender, ctx):
        pass
""",
    ),
)
