"""Publishes without confirms: the event is deleted although the broker may never have got it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/14.1/confirm_then_delete.py",
    ("        channel.confirm_delivery()\n", ""),
)
