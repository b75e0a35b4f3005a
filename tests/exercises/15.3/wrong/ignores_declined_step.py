"""A declined reservation is treated as a success."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    ("return result.ok", 'return result.ok or saga["step"] == "reserve"'),
)
