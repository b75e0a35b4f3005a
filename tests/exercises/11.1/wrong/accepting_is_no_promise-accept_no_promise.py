"""Accepting does not raise the promise, so a late lower Accept overwrites a higher one, and a chosen value is lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    (
        "self.promised, self.accepted = message.ballot, [message.ballot, message.value]",
        "self.accepted = [message.ballot, message.value]",
    ),
)
