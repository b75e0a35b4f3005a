"""A retry is a new write.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/base/1.py",
    ("if message.write_id not in self.timestamps:", "if message.write_id:"),
)
