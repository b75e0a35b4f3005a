"""Counts what it has sent."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/10.2/1.py",
    (
        "lengths = sorted([len(self.log), *self.match.values()])",
        "lengths = sorted([len(self.log), *self.next.values()])",
    ),
)
