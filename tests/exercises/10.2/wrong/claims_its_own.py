"""Reports how long its log is."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/base/1.py",
    ("return match", "return len(self.log)"),
)
