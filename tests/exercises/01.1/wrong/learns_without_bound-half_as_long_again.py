"""Waits half as long again each time: a peer that dies for the seventh time is noticed after eight seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/base/1.py",
    (
        "self.patience[sender] = min(5, 2 * self.patience[sender])",
        "self.patience[sender] *= 1.5",
    ),
)
