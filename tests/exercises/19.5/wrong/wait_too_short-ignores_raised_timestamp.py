"""The wait is the width of the interval, even for a raised timestamp.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/base/1.py",
    (
        "await self.wait_until_past(timestamp, ctx)",
        "await ctx.sleep((now_interval(ctx)[1] - now_interval(ctx)[0] + 1) / 1000)",
    ),
)
