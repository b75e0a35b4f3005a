"""The values live in memory."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/1.py",
    ('self.values = ctx.load("values", [])', "self.values = []"),
    ("            ctx.save(values=self.values)\n", ""),
)
