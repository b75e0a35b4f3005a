"""Publishes without confirms: the event is deleted although the broker may never have got it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/base/1.py",
    ("        channel.confirm_delivery()\n", ""),
)
