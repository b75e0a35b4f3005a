"""Returns the new clock alone; a version is a pair."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/07.3/compares_each_writer.py",
    ("return clock, value", "return clock"),
)
