"""Returns the owners sorted by name: the first copy's node is not first when there are several."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.1/right/walk_clockwise.py",
    ("return found", "return sorted(found)"),
)
