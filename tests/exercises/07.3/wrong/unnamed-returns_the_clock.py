"""Returns the new clock alone; a version is a pair."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/compares_each_writer.py",
    ("return clock, value", "return clock"),
)
