"""The wait at startup covers the error of only one clock.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/right/waits_at_startup.py",
    ("await ctx.sleep(0.5)", "await ctx.sleep(0.25)"),
)
