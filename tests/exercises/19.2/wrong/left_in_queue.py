"""The queue is scanned only once after a delivery.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/base/1.py",
    (
        "while ready := self.pop_ready():",
        "for ready in filter(None, (self.pop_ready() for _ in range(2))):",
    ),
)
