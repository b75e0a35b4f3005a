"""This is FIFO broadcast.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/base/1.py",
    (
        "others = [node for node in held.clock if node != origin]",
        "others = [node for node in held.clock if node not in self.delivered]",
    ),
)
