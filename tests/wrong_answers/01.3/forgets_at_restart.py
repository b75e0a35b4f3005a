"""The values live in memory."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/01.3/1.py",
    ('self.values = ctx.load("values", [])', "self.values = []"),
    ("            ctx.save(values=self.values)\n", ""),
)
