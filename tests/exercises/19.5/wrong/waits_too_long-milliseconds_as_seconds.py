"""The sleep is a thousand times too long.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/polls_every_millisecond.py",
    ("await ctx.sleep(0.001)", "await ctx.sleep(timestamp - earliest + 1)"),
)
