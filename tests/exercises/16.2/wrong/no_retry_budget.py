"""Give each request a budget of its own."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    ("self.budget.deposit()", "self.budget = RetryBudget()"),
)
