"""Saves the messages, and keeps the committed offsets in memory."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/3.py",
    ('self.committed = ctx.load("committed", {})', "self.committed = {}"),
    ("        ctx.save(committed=self.committed)\n", ""),
)
