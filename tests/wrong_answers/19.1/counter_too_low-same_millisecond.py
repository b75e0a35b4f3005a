"""The counter restarts within one millisecond.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/19.1/1.py",
    ("if physical > millis:", "if physical >= millis:"),
)
