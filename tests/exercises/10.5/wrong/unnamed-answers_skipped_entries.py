"""A request whose entry arrived in a snapshot gets the result of the next entry of its term."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.5/right/queue_per_term.py",
    ("if place == number:", "if place <= number:"),
)
