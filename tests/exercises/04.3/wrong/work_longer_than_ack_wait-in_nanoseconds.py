"""Gives the ack wait in nanoseconds, as JetStream counts it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/longer_ack_wait.py",
    ("ack_wait=ack_wait_s * PATIENT", "ack_wait=ack_wait_s * 1_000_000_000"),
)
