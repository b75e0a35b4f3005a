"""Takes an order without a number for one piece."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.2/right/plain_text.py",
    ("2: i32 pieces,", "2: i32 pieces = 1,"),
)
