"""Make a single attempt."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    ("max_attempts = 3", "max_attempts = 1"),
)
