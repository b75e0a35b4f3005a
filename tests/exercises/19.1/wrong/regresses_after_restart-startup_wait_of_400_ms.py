"""Break requirement 6: a node adopts a timestamp 480 ms ahead, restarts at once, and waits only 400 ms."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/right/diskless_queue_at_startup.py",
    ('ctx.set_timer("ready", 0.49)', 'ctx.set_timer("ready", 0.4)'),
)
