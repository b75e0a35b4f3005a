"""A history that answers an earlier recovery is counted."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/right/plain_handlers.py",
    ("message.asked != self.tries or ", ""),
)
