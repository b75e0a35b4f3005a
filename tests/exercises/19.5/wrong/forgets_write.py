"""Nothing is saved.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/base/1.py",
    ("            ctx.save(versions=self.versions, timestamps=self.timestamps)\n", ""),
)
