"""Doubles the wait, the same for everybody."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/base/1.py",
    ("wait = self.random() * longest", "wait = longest"),
)
