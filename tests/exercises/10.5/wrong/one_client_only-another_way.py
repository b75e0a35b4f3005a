"""Remembers only the latest request: of two clients who ask together, the first is never answered."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.5/right/number_and_term.py",
    (
        "self.waiting[self.propose(command, ctx), self.current_term] = message",
        "self.waiting = {(self.propose(command, ctx), self.current_term): message}",
    ),
)
