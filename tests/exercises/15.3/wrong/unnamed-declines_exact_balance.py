"""A charge of the whole balance is declined.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/right/task_per_order.py",
    ("if balance >= message.amount:", "if balance > message.amount:"),
)
