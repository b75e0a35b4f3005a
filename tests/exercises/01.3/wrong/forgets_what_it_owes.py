"""After a restart nobody is owed anything."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/1.py",
    (
        'self.owed = {peer: set(self.values) for peer in ctx.load("neighbours", [])}',
        'self.owed = {peer: set() for peer in ctx.load("neighbours", [])}',
    ),
)
