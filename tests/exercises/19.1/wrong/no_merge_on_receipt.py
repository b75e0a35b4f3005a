"""The received timestamp is ignored.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/base/1.py",
    ("millis, counter = max(self.last, message.after)", "millis, counter = self.last"),
)
