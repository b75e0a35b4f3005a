"""A history that answers an earlier recovery is counted."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/11.2/plain_handlers.py",
    ("message.asked != self.tries or ", ""),
)
