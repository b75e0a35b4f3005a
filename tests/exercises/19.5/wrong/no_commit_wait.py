"""A write does not wait.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/base/1.py",
    ("        await self.wait_until_past(timestamp, ctx)\n", ""),
)
