"""Off by one, a try and three retries: label is called four times for a bad text."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
    ("while failures < 3:", "while failures <= 3:"),
)
