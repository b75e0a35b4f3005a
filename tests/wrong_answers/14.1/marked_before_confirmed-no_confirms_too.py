"""Publishes without confirms: the event is deleted although the broker may never have got it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/14.1/1.py",
    ("        channel.confirm_delivery()\n", ""),
)
