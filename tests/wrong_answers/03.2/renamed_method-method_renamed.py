"""Renames the method to place_order, which old programs do not know. Breaks 'understand each other in all four
pairings'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/03.2/plain_text.py",
    ("Order place(1: Order order),", "Order place_order(1: Order order),"),
)
