"""The counter has eight bits.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/base/1.py",
    ("self.last = [millis, counter + 1]", "self.last = [millis, (counter + 1) % 256]"),
)
