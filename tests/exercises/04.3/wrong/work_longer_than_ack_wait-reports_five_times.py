"""Stops reporting progress shortly after the first ack wait."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    ("while True:\n        await asyncio.sleep", "for _ in range(5):\n        await asyncio.sleep"),
)
