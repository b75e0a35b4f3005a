"""The limit is measured from the hybrid clock.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/base/1.py",
    (
        "if message.after[0] > physical + MAX_OFFSET_MS:",
        "if message.after[0] > max(physical, self.last[0]) + MAX_OFFSET_MS:",
    ),
)
