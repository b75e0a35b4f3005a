"""The topology is told once, and kept in memory."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/1.py",
    (
        'self.owed = {peer: set(self.values) for peer in ctx.load("neighbours", [])}',
        "self.owed = {peer: set(self.values) for peer in []}",
    ),
    ("        ctx.save(neighbours=list(self.owed))\n", ""),
)
