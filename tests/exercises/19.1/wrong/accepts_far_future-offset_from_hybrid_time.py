"""Break requirement 7: a node that is ahead of its clock accepts a value 600 ms above its reading."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/right/maximum_of_successors.py",
    ("if after[0] > physical + MAX_OFFSET_MS:", "if after[0] > max(physical, self.last[0]) + MAX_OFFSET_MS:"),
)
