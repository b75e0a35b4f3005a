"""All of the customer's time is passed on, however much it is. Breaks 'but at most ten seconds'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/asks_the_context_each_time.py",
    ("return min(left, 10)", "return left"),
)
