"""Publishes as mandatory but without confirms, so nobody notices a copy that comes back. Breaks 'no message is lost
when a waiting queue is deleted'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/right/queue_for_each_delay.py",
    ("        channel.confirm_delivery()\n", ""),
)
