"""Break requirement 7: an issued timestamp that is a second old is rejected."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/right/maximum_of_successors.py",
    ("if after[0] > physical + MAX_OFFSET_MS:", "if after[0] and abs(after[0] - physical) > MAX_OFFSET_MS:"),
)
