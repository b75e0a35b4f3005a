"""The refusal of an unknown operation has only a reason. Breaks 'with the operation and a reason'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.1/right/operator_table_with_except.py",
    (
        'raise self.api.CannotCalculate(operation=operation, reason="no such operation") from None',
        'raise self.api.CannotCalculate(reason="no such operation") from None',
    ),
)
