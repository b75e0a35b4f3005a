"""Break requirement 7: the slowest node rejects a fresh timestamp of the fastest."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/right/maximum_of_successors.py",
    ("if after[0] > physical + MAX_OFFSET_MS:", "if after[0] > physical + 0.9 * MAX_OFFSET_MS:"),
)
