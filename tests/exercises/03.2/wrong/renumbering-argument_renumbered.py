"""Gives the method's argument the number 2 for version 2, so the other version's order does not arrive. Breaks
'understand each other in all four pairings'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.2/right/plain_text.py",
    ("Order place(1: Order order),", "Order place(2: Order order),"),
)
