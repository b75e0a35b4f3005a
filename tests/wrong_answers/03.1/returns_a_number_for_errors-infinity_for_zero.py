"""Answers a division by zero with infinity, since a double has one. Breaks 'raise CannotCalculate for a division by
zero'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/03.1/if_chain.py",
    (
        'raise self.api.CannotCalculate(operation=operation, reason="division by zero")',
        'return float("inf")',
    ),
)
