"""A gap in the numbers of the origin is accepted.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/base/1.py",
    (
        "is_next = number == self.delivered[origin] + 1",
        "is_next = number >= self.delivered[origin] + 1",
    ),
)
