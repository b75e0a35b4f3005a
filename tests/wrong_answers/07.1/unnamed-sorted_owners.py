"""Returns the owners sorted by name: the first copy's node is not first when there are several."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/07.1/walk_clockwise.py",
    ("return found", "return sorted(found)"),
)
