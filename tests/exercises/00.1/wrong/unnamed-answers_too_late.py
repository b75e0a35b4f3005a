"""Sleeps a second and a half before it replies. Breaks "within a second"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.1/right/async_short_pause.py",
    ("await ctx.sleep(0.05)", "await ctx.sleep(1.5)"),
)
