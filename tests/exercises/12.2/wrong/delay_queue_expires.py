"""Declares its delay queues once with x-expires, so the broker later deletes them with their jobs."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/right/queue_for_each_delay.py",
    ('"x-message-ttl": delay}', '"x-message-ttl": delay, "x-expires": delay + 60_000}'),
)
