"""Open the breaker after one failure."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    ("failure_threshold = 5", "failure_threshold = 1"),
)
