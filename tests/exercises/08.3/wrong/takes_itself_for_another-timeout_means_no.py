"""Returns False when no answer comes: the person may own the seat and not know."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.3/right/ask_until_answered.py",
    ("continue", "return False"),
)
