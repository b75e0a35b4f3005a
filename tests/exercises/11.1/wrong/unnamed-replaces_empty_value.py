"""Proposes the node's name in place of an empty string."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/3.py",
    ("value = self.waiting[0].value", "value = self.waiting[0].value or ctx.me"),
)
