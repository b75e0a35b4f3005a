"""Take is called without a timeout. Breaks 'Each call may take what is left of the customer's time'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/one_deadline_on_own_clock.py",
    ("self.depot.Take(order, timeout=left())", "self.depot.Take(order)"),
)
