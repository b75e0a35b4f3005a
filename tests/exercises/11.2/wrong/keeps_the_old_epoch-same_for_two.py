"""Breaks “The old leader may be alive, and not know”: a node promises the same epoch to everybody who asks for
it, and two nodes may lead in one epoch."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/3.py",
    ("yes = message.epoch > self.promised", "yes = message.epoch >= self.promised"),
)
