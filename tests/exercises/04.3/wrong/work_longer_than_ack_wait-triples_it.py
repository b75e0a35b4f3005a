"""Triples the ack wait instead of reporting progress."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    ("ack_wait=ack_wait_s", "ack_wait=3 * ack_wait_s"),
    ("await message.in_progress()", "pass"),
)
