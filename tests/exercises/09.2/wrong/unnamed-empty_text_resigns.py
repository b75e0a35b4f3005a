"""Takes an empty schedule for the order to resign."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.2/right/two_loops.py",
    ("if text is None:", "if not text:"),
)
