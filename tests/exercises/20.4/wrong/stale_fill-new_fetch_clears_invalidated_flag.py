"""Break requirement 2: a second miss clears the flag, and the delayed first fill is stored."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    ("epoch = self.epochs[key]", "self.epochs[key] = 0"),
    ("if epoch == self.epochs[key]:", "if not self.epochs[key]:"),
)
