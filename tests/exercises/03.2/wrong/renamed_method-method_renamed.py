"""Renames the method to place_order, which old programs do not know. Breaks 'understand each other in all four
pairings'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.2/right/plain_text.py",
    ("Order place(1: Order order),", "Order place_order(1: Order order),"),
)
