"""Doubles the wait, the same for everybody."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/02.4/1.py",
    ("wait = self.random() * longest", "wait = longest"),
)
