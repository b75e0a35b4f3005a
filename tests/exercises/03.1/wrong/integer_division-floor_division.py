"""Divides with //, so 7 / 2 is 3. Breaks 'The result is a double'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.1/right/if_chain.py",
    ("return left / right", "return float(left // right)"),
)
