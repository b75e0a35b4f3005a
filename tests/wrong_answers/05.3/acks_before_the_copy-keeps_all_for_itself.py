"""Knows nothing of another node."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/05.3/1.py",
    ("        await self.copied(Copy(message.key, record), ctx)\n", ""),
    ("        await self.copied(message, ctx)\n", ""),
)
