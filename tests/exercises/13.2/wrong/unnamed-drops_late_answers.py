"""Ignores an answer that comes over two seconds after the task was given: with only slow workers left, the job never
ends."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/1.py",
    (
        "if message.id in self.open:",
        "if message.id in self.open and ctx.now() - self.given[message.id] < 2:",
    ),
)
