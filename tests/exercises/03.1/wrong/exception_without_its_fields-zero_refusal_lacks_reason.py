"""The refusal of a division by zero has no reason. Breaks 'with the operation and a reason'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.1/right/if_chain.py",
    (
        'raise self.api.CannotCalculate(operation=operation, reason="division by zero")',
        "raise self.api.CannotCalculate(operation=operation)",
    ),
)
