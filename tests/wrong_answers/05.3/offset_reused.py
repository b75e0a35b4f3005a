"""Keeps its log in memory."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/05.3/1.py",
    (
        'self.logs, self.committed = ctx.load("logs", {}), ctx.load("committed", {})',
        'self.logs, self.committed = {}, ctx.load("committed", {})',
    ),
    ("            ctx.save(logs=self.logs)\n", ""),
)
