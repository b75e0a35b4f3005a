"""Takes an empty schedule for the order to resign."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/09.2/two_loops.py",
    ("if text is None:", "if not text:"),
)
