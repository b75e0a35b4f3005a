"""Builds the new clock in the first seen one: the caller's clock is changed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/filter_the_union.py",
    ("clock = {}", "clock = seen[0][0] if seen else {}"),
)
