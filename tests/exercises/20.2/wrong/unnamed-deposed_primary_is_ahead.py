"""The index is not reset in a new view, so a former primary rejects the new state as old."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/right/mirrors_after_each_command.py",
    ("self.view, self.index, self.waiting = message, 0, []", "self.view, self.waiting = message, []"),
)
