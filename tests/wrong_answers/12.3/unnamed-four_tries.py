"""Off by one, a try and three retries: label is called four times for a bad text."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/12.3/one_by_one.py",
    ("while failures < 3:", "while failures <= 3:"),
)
