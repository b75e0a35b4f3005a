"""A concurrent post blocks delivery forever.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/base/1.py",
    (
        "if is_next and all(held.clock[node] <= self.delivered[node] for node in others):",
        "if is_next and all(held.clock[node] == self.delivered[node] for node in others):",
    ),
)
