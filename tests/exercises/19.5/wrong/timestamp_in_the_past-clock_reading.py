"""The timestamp is the middle of the interval.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/base/1.py",
    ("_, timestamp = now_interval(ctx)", "timestamp = sum(now_interval(ctx)) // 2"),
)
