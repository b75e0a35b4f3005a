"""Falls off the end for an unknown operation. Breaks 'raise CannotCalculate for an operation that is not one of the
four'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.1/right/if_chain.py",
    ('        raise self.api.CannotCalculate(operation=operation, reason="unknown operation")\n', ""),
)
