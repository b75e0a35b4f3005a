"""Stops reporting progress shortly after the first ack wait."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/04.3/heartbeat_task_and_cas_loop.py",
    ("while True:\n        await asyncio.sleep", "for _ in range(5):\n        await asyncio.sleep"),
)
