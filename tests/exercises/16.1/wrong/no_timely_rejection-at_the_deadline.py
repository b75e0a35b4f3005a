"""The rejection is sent at the deadline, so it arrives too late.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/right/lifo_with_timers.py",
    ("await ctx.sleep(0.7)", "await ctx.sleep(message.deadline - ctx.now())"),
)
