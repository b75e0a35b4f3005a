"""Saves its log, and counts the offsets in memory."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/05.3/1.py",
    (
        """\

    async def on_send(self, message, sender, ctx):
        record = [len(self.logs.get(message.key, [])), message.msg]
""",
        """\
        self.ends = {}

    async def on_send(self, message, sender, ctx):
        record = [self.ends.get(message.key, 0), message.msg]
        self.ends[message.key] = record[0] + 1
""",
    ),
)
