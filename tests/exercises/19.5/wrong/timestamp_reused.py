"""Two writes can share a timestamp.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/polls_every_millisecond.py",
    ("timestamp = max(timestamp, versions[-1][0] + 1)", "timestamp = max(timestamp, versions[-1][0])"),
    ("await ctx.sleep(0.001)", "await ctx.sleep((timestamp - earliest + 1) / 1000)"),
)
