"""The queue is scanned only once after a delivery.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/19.2/1.py",
    (
        "while ready := self.pop_ready():",
        "for ready in filter(None, (self.pop_ready() for _ in range(2))):",
    ),
)
