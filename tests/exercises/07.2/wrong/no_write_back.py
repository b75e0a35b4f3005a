"""A read tells what it found, and no other node."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/right/asks_a_majority_twice.py",
    ("        await self.majority(copy, ctx)\n", ""),
)
