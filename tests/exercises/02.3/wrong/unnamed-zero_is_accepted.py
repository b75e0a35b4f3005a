"""Only negative amounts are refused. Breaks 'Refuse amounts up to 0'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/one_lock_and_a_dict.py",
    ("if request.amount <= 0:", "if request.amount < 0:"),
)
