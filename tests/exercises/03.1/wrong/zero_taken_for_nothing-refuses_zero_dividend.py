"""Refuses a division when either number is zero, so 0 / 5 has no result. Breaks 'divide'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.1/right/if_chain.py",
    ("if right == 0:", "if left == 0 or right == 0:"),
)
