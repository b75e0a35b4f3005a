"""Takes an order without a number for one piece."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/03.2/plain_text.py",
    ("2: i32 pieces,", "2: i32 pieces = 1,"),
)
