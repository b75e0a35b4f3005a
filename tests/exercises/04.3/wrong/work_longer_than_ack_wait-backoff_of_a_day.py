"""Lets the second redelivery wait for a day."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/longer_ack_wait.py",
    ("ack_wait=ack_wait_s * PATIENT", "backoff=[100, 86_400], max_deliver=-1"),
)
