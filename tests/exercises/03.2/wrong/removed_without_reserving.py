"""Leaves no trace of the coupon."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.2/right/number_as_a_word.py",
    ("  // Three was coupon's number: never use it again\n", ""),
)
