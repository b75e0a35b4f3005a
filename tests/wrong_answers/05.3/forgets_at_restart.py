"""Saves the next offsets, and not the messages."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/05.3/1.py",
    (
        """\
        self.logs, self.committed = ctx.load("logs", {}), ctx.load("committed", {})

    async def on_send(self, message, sender, ctx):
        record = [len(self.logs.get(message.key, [])), message.msg]
""",
        """\
        self.logs, self.committed = {}, ctx.load("committed", {})
        self.ends = ctx.load("ends", {})

    async def on_send(self, message, sender, ctx):
        record = [self.ends.get(message.key, 0), message.msg]
        self.ends[message.key] = record[0] + 1
        ctx.save(ends=self.ends)
""",
    ),
    ("            ctx.save(logs=self.logs)\n", ""),
)
