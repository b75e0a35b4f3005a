"""Answers a division by zero with infinity, since a double has one. Breaks 'raise CannotCalculate for a division by
zero'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.1/right/if_chain.py",
    (
        'raise self.api.CannotCalculate(operation=operation, reason="division by zero")',
        'return float("inf")',
    ),
)
