"""Derives offsets from its saved log, but numbers its requests in memory, so a new message looks like a duplicate."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/wrong/offset_reused-counts_from_its_start.py",
    ("        self.ends = {}\n", '        self.number = 0\n        self.offsets = ctx.load("offsets", {})\n'),
    (
        """\
        record = [self.ends.get(message.key, 0), message.msg]
        self.ends[message.key] = record[0] + 1
""",
        """\
        self.number += 1
        request_id = f"{message.key}/{self.number}"
        if request_id in self.offsets:
            return ctx.reply(message, SendOk(self.offsets[request_id]))
        record = [len(self.logs.get(message.key, [])), message.msg]
        self.offsets[request_id] = record[0]
        ctx.save(offsets=self.offsets)
""",
    ),
)
