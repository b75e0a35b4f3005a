"""A tie uses only the local counter.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/right/four_cases.py",
    ("counter = max(counter, their_counter) + 1", "counter = counter + 1"),
)
