"""Doubles the patience without a limit. Breaks "within 6 s if it was restored before"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    (
        "self.patience[sender] = min(2 * self.patience[sender], 5.0)",
        "self.patience[sender] *= 2",
    ),
)
