"""An acknowledgement of an earlier recovery's log is counted."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/right/plain_handlers.py",
    ("message.epoch != self.tries or ", ""),
)
