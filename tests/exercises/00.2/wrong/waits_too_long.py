"""Half a second is safer than a fifth."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.2/right/a_set_of_answered.py",
    ("await ctx.sleep(0.2)", "await ctx.sleep(0.5)"),
)
