"""Raises its ballot by one per try and learns from nobody; far behind the others, it needs more than five seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    ("self.round = max(self.round, self.promised[0]) + 1", "self.round += 1"),
    ("self.round = max(self.round, message.promised[0])", "pass  # the timer tries again"),
)
