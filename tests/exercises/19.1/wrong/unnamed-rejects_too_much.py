"""The limit is the error of one clock.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/base/1.py",
    ("MAX_OFFSET_MS = 500", "MAX_OFFSET_MS = 240"),
)
