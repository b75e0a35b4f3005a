"""Gives a message up one failure too early, so the last delay is never used. Breaks 'after the first delay, then
after the second, and so on'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/right/queue_for_each_delay.py",
    (
        'target = f"{queue}.wait.{delays_ms[failures]}" if failures < len(delays_ms) else f"{queue}.dead"',
        'target = f"{queue}.wait.{delays_ms[failures]}" if failures + 1 < len(delays_ms) else f"{queue}.dead"',
    ),
)
