"""Counts what it has sent."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/base/1.py",
    (
        "lengths = sorted([len(self.log), *self.match_index.values()])",
        "lengths = sorted([len(self.log), *(index - 1 for index in self.next_index.values())])",
    ),
)
