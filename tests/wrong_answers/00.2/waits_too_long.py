"""Half a second is safer than a fifth."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/00.2/a_set_of_answered.py",
    ("await ctx.sleep(0.2)", "await ctx.sleep(0.5)"),
)
