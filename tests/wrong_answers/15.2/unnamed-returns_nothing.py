"""The function returns None."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/15.2/1.py",
    ("    return unreachable\n", ""),
)
