"""Keeps its copies in memory only: after crashes an acknowledged write is gone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/base/1.py",
    ('self.kept = ctx.load("kept", {})', "self.kept = {}"),
    ("            ctx.save(kept=self.kept)\n", ""),
)
