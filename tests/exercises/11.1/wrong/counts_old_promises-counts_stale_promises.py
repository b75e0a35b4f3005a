"""Counts late promises for an earlier ballot as promises for the present one, and so may miss a chosen value."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    (
        "if message.ballot == self.ballot and sender not in self.promises:",
        "if self.ballot is not None and sender not in self.promises:",
    ),
)
