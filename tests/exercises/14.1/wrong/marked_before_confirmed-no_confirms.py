"""Publishes without confirms: the event is deleted although the broker may never have got it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/right/confirm_then_delete.py",
    ("        channel.confirm_delivery()\n", ""),
)
