"""Falls off the end for an unknown operation. Breaks 'raise CannotCalculate for an operation that is not one of the
four'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/03.1/if_chain.py",
    ('        raise self.api.CannotCalculate(operation=operation, reason="unknown operation")\n', ""),
)
