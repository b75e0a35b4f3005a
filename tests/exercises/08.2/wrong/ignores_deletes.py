"""A deletion has no value, and is passed over."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/reads_again_at_each_break.py",
    ("table.pop(key, None)", "continue"),
)
