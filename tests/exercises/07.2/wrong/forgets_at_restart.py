"""The copies are in memory only."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/right/asks_a_majority_twice.py",
    ("            ctx.save(copies=self.copies)\n", ""),
)
