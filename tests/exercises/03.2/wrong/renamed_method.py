"""A better name for the method, too."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.2/right/number_behind_a_dot.py",
    ("// No.3 was coupon: never use it again", "// 3 was coupon, and stays unused"),
    ("Order place(1: Order order),", "Order place_order(1: Order order),"),
)
