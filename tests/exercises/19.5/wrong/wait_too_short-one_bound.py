"""The wait ends when the reading has passed the timestamp.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/base/1.py",
    ("earliest, _ = now_interval(ctx)", "earliest = ctx.now() * 1000"),
)
